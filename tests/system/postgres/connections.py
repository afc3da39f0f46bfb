"""Enlists the connections that applications hold. Prints each key with `kept` or `dropped`, which bindings.py compares with the table and the log."""

import asyncio
import contextlib
import itertools
import sys
import unittest

import django.conf
import django.db
import django.db.transaction
import psycopg
import psycopg2.extras
import psycopg2.pool
import psycopg_pool
import sqlalchemy.orm

import quorate

TENANT = '"Tenant\'s"'
DRIVER_ERRORS = (psycopg.Error, psycopg2.Error, sqlalchemy.exc.DBAPIError, django.db.Error)
client = quorate.Client(sys.argv[1], sys.argv[2])
transactor, numbers, raises = client.transactor(), itertools.count(), unittest.TestCase().assertRaises


def execute(connection, statement):
  connection.cursor().execute(statement)


@contextlib.contextmanager
def case(connection, error=None):
  """A transaction with a record, which must end with this error. Yields a function that inserts the row, and the transaction."""
  key = f"python-{next(numbers)}"
  with raises(error) if error else contextlib.nullcontext(), transactor.transaction() as transaction:
    transaction.enlist(connection)
    transaction.send("rows", key)
    if error is quorate.Conflict:
      transaction.expect("left", 1, 10**9)
    yield lambda: execute(connection, f"INSERT INTO keys VALUES ('{key}')"), transaction
  print(key, "dropped" if error else "kept")


def works(connection, block=contextlib.nullcontext, before=None, first=None):
  for error in (quorate.Conflict, None):
    if before:
      execute(connection, before)
    with case(connection, error) as (insert, _), block():
      if first:
        execute(connection, first)
      insert()


def sweeps(connection):
  """Leave what a crash after Quorate's commit leaves, under another role."""
  key = f"python-{next(numbers)}"
  with transactor.transaction() as transaction:
    transaction.send("rows", key)
  with psycopg.connect(autocommit=True) as crashed:
    crashed.execute(f"BEGIN; SET LOCAL ROLE {TENANT}; INSERT INTO keys VALUES ('{key}'); PREPARE TRANSACTION 'quorate:{sys.argv[2]}:{transaction.id()}'")
  assert client.sweep(connection) == {transaction.id(): quorate.State.COMMITTED}
  print(key, "kept")


def is_refused(connection):
  with raises(quorate.UsageError), transactor.transaction() as transaction:
    transaction.enlist(connection)
    raise AssertionError(f"{connection} was enlisted")


def factories():
  extras, rows = psycopg2.extras, psycopg.rows
  for connection in (*(psycopg2.connect(cursor_factory=kind, dsn="") for kind in (None, extras.DictCursor, extras.RealDictCursor, extras.NamedTupleCursor)),
                     psycopg2.connect("", extras.RealDictConnection), psycopg.connect(cursor_factory=psycopg.ClientCursor),
                     *(psycopg.connect(row_factory=kind) for kind in (rows.dict_row, rows.namedtuple_row, rows.class_row(int))),
                     psycopg.connect(prepare_threshold=0), psycopg.connect(client_encoding="SQL_ASCII")):
    works(connection)
    with connection:
      works(connection, first=f"SET LOCAL ROLE {TENANT}")
      sweeps(connection)


def states(connection):
  works(connection, first="SET TRANSACTION ISOLATION LEVEL SERIALIZABLE")
  execute(connection, "SET ROLE other")
  connection.commit()
  works(connection, before=f"SET LOCAL ROLE {TENANT}")
  execute(connection, "SELECT 1 / (current_user = 'other')::int")
  raises(quorate.UsageError, client.sweep, connection)
  for _ in ("with an open transaction", "idle"):
    with case(connection, DRIVER_ERRORS) as (insert, _):
      insert()
      connection.commit()
  with case(connection, quorate.UsageError) as (insert, _):
    insert()
    execute(connection, "ROLLBACK")
  with case(connection, quorate.Aborted) as (insert, _):
    insert()
    raises(DRIVER_ERRORS, execute, connection, "SELECT 1 / 0")
  raises(DRIVER_ERRORS, execute, connection, "SELECT 1 / 0")
  with raises(DRIVER_ERRORS), transactor.transaction() as transaction:
    transaction.enlist(connection)
  works(connection)
  connection.autocommit = True
  is_refused(connection)
  sweeps(connection)


def blocks():
  connection = psycopg2.connect("")
  with case(connection, DRIVER_ERRORS) as (insert, _), connection:
    insert()
  works(connection)
  connection = psycopg.connect()
  for block in (connection.transaction, connection.pipeline):
    works(connection, block)
    with block():
      is_refused(connection)
    with case(connection, quorate.UsageError) as (insert, transaction):
      insert()
      with block():
        transaction.commit()
    connection.commit()
  with case(connection) as (insert, _), connection.transaction():
    insert()
    with raises(psycopg.IntegrityError), connection.transaction():
      insert()


async def asynchronous():
  async with await psycopg.AsyncConnection.connect() as connection:
    is_refused(connection)
    raises(quorate.UsageError, client.sweep, connection)
  psycopg2.extras.wait_select(connection := psycopg2.connect("", async_=True))
  is_refused(connection)


def pools():
  works(psycopg2.pool.SimpleConnectionPool(1, 1, "").getconn())
  with psycopg_pool.ConnectionPool(min_size=1) as pool, pool.connection() as connection:
    is_refused(pool)
    works(connection)


def with_sqlalchemy():
  engine = sqlalchemy.create_engine("postgresql+psycopg2://")
  sweeps(engine.raw_connection())
  with sqlalchemy.orm.Session(engine) as session:
    with session.begin():
      for wrapper in (engine, session, session.connection()):
        is_refused(wrapper)
      works(session.connection().connection, session.begin_nested)
    with case(session.connection().connection, DRIVER_ERRORS) as (insert, _):
      insert()
      session.commit()


def with_django():
  django.conf.settings.configure(DATABASES={"default": {"ENGINE": "django.db.backends.postgresql", "NAME": "postgres"}})
  connection, atomic = django.db.connection, django.db.transaction.atomic
  is_refused(connection)
  sweeps(connection)
  with atomic():
    works(connection, atomic)
    with atomic():
      is_refused(connection)
  with atomic(), case(connection, quorate.Aborted) as (insert, _):
    insert()
    django.db.transaction.set_rollback(True)
  with raises(DRIVER_ERRORS), transactor.transaction() as transaction, atomic():
    transaction.enlist(connection)
    execute(connection, "INSERT INTO keys VALUES ('python-wrong-order')")


factories()
states(psycopg2.connect(""))
states(psycopg.connect())
blocks()
asyncio.run(asynchronous())
pools()
with_sqlalchemy()
with_django()
