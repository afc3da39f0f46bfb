"""PostgreSQL's half of a transaction, through a DB-API connection that has the attribute `autocommit`.

The database prepares under the gid quorate:CLUSTER:ID, and then follows the outcome of that transaction. A crash at any point leaves the
database's half either finished, or prepared for a sweep. Go's binding uses the same gids.

Nothing else may commit an enlisted connection. psycopg refuses that after tpc_begin, which needs an idle connection. A busy connection gets
a cursor WITH HOLD, whose query runs at a commit, and fails. That cursor is the second choice, because SET TRANSACTION cannot follow it.
"""

import contextlib
import inspect
import re
import sys
import time
from collections.abc import Iterator
from typing import Any

from ._errors import UsageError

FINISH_TRIES, FINISH_PAUSE_S = 100, 0.01
GUARD = "DECLARE quorate_guard CURSOR WITH HOLD FOR SELECT current_setting('only Quorate may commit an enlisted connection')"


class Database:
  def __init__(self, connection: Any, cluster: str) -> None:
    if not all(hasattr(connection, name) for name in ("cursor", "rollback", "autocommit")) or inspect.iscoroutinefunction(connection.rollback):
      raise UsageError(f"{type(connection).__name__} is not a synchronous DB-API connection: take one from the pool, or for SQLAlchemy pass "
                       "session.connection().connection")
    with contextlib.closing(connection.cursor()) as cursor:  # a pool's proxy would keep a change of autocommit to itself
      self._given, self._connection = connection, getattr(cursor, "connection", connection)
    self._prefix = f"quorate:{cluster}:"  # neither the name of a cluster nor an id can contain a quote
    self._is_psycopg2, self._is_psycopg3 = hasattr(self._connection, "pgconn_ptr"), hasattr(self._connection, "pgconn")
    self.may_be_prepared = self._is_two_phase = self._has_guard = False
    self._check_blocks()

  def is_autocommit(self) -> bool:
    return bool(self._connection.autocommit)

  def begin(self) -> None:
    """Open the transaction now, so that a block of the driver becomes a savepoint in it."""
    if self._is_busy():
      self._run(GUARD)
      self._has_guard = True
    elif (self._is_psycopg2 or self._is_psycopg3) and hasattr(self._connection, "tpc_begin"):
      self._connection.tpc_begin("quorate")  # this gid is never used, because the real one is not known yet
      self._is_two_phase = True
    self._run("SET LOCAL quorate.enlisted = 'on'")

  def prepare(self, id: str) -> bool:
    """Returns False if the database's transaction has failed, or a sweep has rolled it back."""
    self._check_blocks()
    if getattr(self._given, "needs_rollback", False):  # Django's mark
      return False
    try:
      is_same = self._query("SHOW quorate.enlisted") == [["on"]]
    except Exception:  # each driver has its own classes
      return False
    if not is_same:
      raise UsageError("the application has ended the database's transaction, so the records are aborted: never commit or roll back an enlisted connection")
    if self._has_guard:
      self._run("CLOSE quorate_guard")
    self.may_be_prepared = True
    self._run(f"PREPARE TRANSACTION '{self._prefix}{id}'")
    self.rollback()  # the driver may believe that its transaction is still open
    return self.is_prepared(id)

  def rollback(self) -> None:
    was_two_phase, self._is_two_phase = self._is_two_phase, False
    try:
      (self._connection.tpc_rollback if was_two_phase else self._connection.rollback)()
    except Exception:  # psycopg 3 refuses both inside a block
      self._run("ROLLBACK")

  def finish(self, id: str, commits: bool) -> None:
    """A sweep and the program may both do this. The later one finds the transaction busy, and then gone."""
    for tries_left in reversed(range(FINISH_TRIES)):
      try:
        with self._autocommit():
          self._finish_as_owner(f"'{self._prefix}{id}'", "COMMIT" if commits else "ROLLBACK")
        return
      except Exception:
        if not self.is_prepared(id):
          return
        if not tries_left:
          raise
      time.sleep(FINISH_PAUSE_S)

  def is_prepared(self, id: str) -> bool:
    with self._autocommit():
      return bool(self._query(f"SELECT gid FROM pg_prepared_xacts WHERE gid = '{self._prefix}{id}'"))

  def prepared(self, older_than: float) -> list[str]:
    """The ids of this cluster's prepared transactions that this connection may finish."""
    with self._autocommit():
      rows = self._query("SELECT gid, extract(epoch FROM clock_timestamp() - prepared)::text FROM pg_prepared_xacts WHERE database = current_database() "
                         "AND (pg_has_role(session_user, owner, 'MEMBER') OR current_setting('is_superuser') = 'on') ORDER BY prepared")
    return [gid[len(self._prefix):] for gid, age in rows if re.fullmatch(re.escape(self._prefix) + "[0-9a-f-]+", gid) and max(float(age), 0) >= older_than]

  def _finish_as_owner(self, gid: str, verb: str) -> None:
    """A prepared transaction belongs to the role that was current in it, as after SET LOCAL ROLE."""
    roles = self._query(f"SELECT quote_literal(owner), quote_literal(current_setting('role')) FROM pg_prepared_xacts WHERE gid = {gid} "
                        "AND owner <> current_user AND current_setting('is_superuser') = 'off'")
    if self._is_busy():  # inside `with connection`, psycopg 2 begins one transaction despite autocommit
      self._run("ROLLBACK")
    with contextlib.ExitStack() as restore:
      for owner, current in roles:
        restore.callback(self._run, f"SET ROLE {current}")
        self._run(f"SET ROLE {owner}")
      self._run(f"{verb} PREPARED {gid}")

  def _is_busy(self) -> bool:
    """True if the server is known to have a transaction open."""
    if self._is_psycopg2 or self._is_psycopg3:
      return bool(self._connection.info.transaction_status)
    return bool(getattr(self._connection, "in_transaction", False))

  def _check_blocks(self) -> None:
    """These blocks of psycopg 3 and Django cannot outlast the end of the transaction."""
    in_pipeline = self._is_psycopg3 and getattr(self._connection.pgconn, "pipeline_status", False)
    if in_pipeline or getattr(self._connection, "_num_transactions", 0) or any(getattr(self._given, "savepoint_ids", ())):
      raise UsageError("the connection is inside transaction(), pipeline() or a nested atomic(): enlist, commit and sweep outside that block")

  def _run(self, statement: str) -> None:
    with contextlib.closing(self._connection.cursor()) as cursor:
      cursor.execute(statement)

  def _query(self, statement: str) -> list[list[str]]:
    """Rows of texts, whatever factories and encoding the application has chosen."""
    options = {"cursor_factory": sys.modules["psycopg2.extensions"].cursor} if self._is_psycopg2 else {}
    with contextlib.closing(self._connection.cursor(**options)) as cursor:
      if self._is_psycopg3:
        cursor.row_factory = lambda _: tuple
      cursor.execute(statement)
      return [[text if isinstance(text, str) else str(text, "utf-8") for text in (row.values() if isinstance(row, dict) else row)] for row in cursor.fetchall()]

  @contextlib.contextmanager
  def _autocommit(self) -> Iterator[None]:
    """COMMIT PREPARED cannot run inside the transaction that the driver would begin."""
    if self._is_busy() and not getattr(self._connection, "closed", False):
      raise UsageError("the connection has an open transaction: end that first, or sweep with another connection")
    before, self._connection.autocommit = self._connection.autocommit, True
    try:
      yield
    finally:
      with contextlib.suppress(Exception):  # a broken connection must not hide the first error
        self._connection.rollback()
        self._connection.autocommit = before
