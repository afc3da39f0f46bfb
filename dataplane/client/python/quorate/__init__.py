"""Append to and read from the logs of a Quorate cluster, through libquorate.

  with quorate.Client() as client:  # or Client("10.0.0.1:7400,10.0.0.2:7400", "prod")
    with client.producer("orders") as producer:
      producer.send("paid", key="ada")
    for record in client.consumer("orders", last=10):
      print(record.key, record.value)

Any thread may call any method. A timeout is in seconds. None waits until the cluster answers or the client's own timeout reports a failure.
The module quorate.aio offers the same for asyncio.
"""

from ._caller import Caller
from ._client import Client
from ._consumer import Consumer, Position, Record
from ._election import Election, Holder
from ._errors import (Aborted, Code, ConfigError, Conflict, Denied, Error, Fenced, InDoubt, LibraryError, NotFound, OutOfRange, Refused, Timeout, TooLarge,
                      Unavailable, Unsupported, UsageError)
from ._machine import Context, Machine, MachineStatus, StateMachine
from ._member import Member, Notice
from ._native import library_version
from ._outcome import Outcome
from ._producer import Delivery, Fence, Producer, Stored
from ._transactor import Part, State, Transaction, Transactor, Undecided

__all__ = ["Aborted", "Caller", "Client", "Code", "ConfigError", "Conflict", "Consumer", "Context", "Delivery", "Denied", "Election", "Error", "Fence",
           "Fenced", "Holder", "InDoubt", "LibraryError", "Machine", "MachineStatus", "Member", "NotFound", "Notice", "OutOfRange", "Outcome", "Part",
           "Position", "Producer", "Record", "Refused", "State", "StateMachine", "Stored", "Timeout", "TooLarge", "Transaction", "Transactor", "Unavailable",
           "Undecided", "Unsupported", "UsageError", "library_version"]
