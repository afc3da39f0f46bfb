"""Append to and read from the logs of a Quorate cluster, through libquorate.

  with quorate.Client("10.0.0.1:7400,10.0.0.2:7400", "prod") as client:
    with client.producer("orders") as producer:
      producer.send("paid", key="ada")
    for record in client.consumer("orders", last=10):
      print(record.key, record.value)

Any thread may call any method. A timeout is in seconds. None waits until the cluster answers or the client's own timeout reports a failure.
"""

from ._client import Client
from ._consumer import Consumer, Position, Record
from ._errors import (Code, ConfigError, Conflict, Denied, Error, Fenced, LibraryError, NotFound, OutOfRange, Timeout, TooLarge, Unavailable, Unsupported,
                      UsageError)
from ._member import Member, Notice
from ._native import library_version
from ._producer import Delivery, Fence, Producer, Stored

__all__ = ["Client", "Code", "ConfigError", "Conflict", "Consumer", "Delivery", "Denied", "Error", "Fence", "Fenced", "LibraryError", "Member", "NotFound",
           "Notice", "OutOfRange", "Position", "Producer", "Record", "Stored", "Timeout", "TooLarge", "Unavailable", "Unsupported", "UsageError",
           "library_version"]
