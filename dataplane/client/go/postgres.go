package quorate

// PostgreSQL prepares under the gid quorate:CLUSTER:ID, and then follows the outcome of that
// transaction. A crash at any point leaves the database's half either finished, or prepared for a
// sweep. Python's binding uses the same gids.

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"strings"
	"time"
)

const (
	finishPatience = 10 * time.Second // the outcome is known by then, so the caller's context does not apply
	finishTries    = 100
	finishPause    = 10 * time.Millisecond
)

// A commit runs the query of this cursor, which fails. SET TRANSACTION cannot follow the cursor, so
// only a transaction that the application has begun gets it.
const guard = "DECLARE quorate_guard CURSOR WITH HOLD FOR SELECT current_setting('only Quorate may commit an enlisted connection')"

type database struct {
	conn    *sql.Conn
	prefix  string // of the gids; neither the name of a cluster nor an id can contain a quote
	id      string // not empty: this transaction may be prepared
	guarded bool   // the application began the transaction
}

func (c *Client) database(conn *sql.Conn) *database {
	return &database{conn: conn, prefix: "quorate:" + c.cluster + ":"}
}

// Enlist makes a connection to PostgreSQL commit or abort together with this transaction. It begins a
// transaction there, unless conn has one. Close conn only after Commit or Abort.
//
// To use a *sql.Tx, call conn.BeginTx before Enlist, never after it, and defer its Rollback.
func (x *Transaction) Enlist(ctx context.Context, conn *sql.Conn) error {
	return x.step(func() error {
		if x.database != nil {
			return invalid("a transaction can enlist one connection: run all statements on that one")
		}
		x.database = x.transactor.client.database(conn)
		return x.database.begin(ctx)
	})
}

// Sweep finishes what this cluster's transactions have left prepared in PostgreSQL, and returns their
// outcomes by id. It may abort a live transaction that has been prepared for olderThan. If an outcome
// is forgotten or unavailable, that transaction stays prepared, and Sweep fails with ErrInDoubt after
// it has finished the others. The connection must be idle.
func (c *Client) Sweep(ctx context.Context, conn *sql.Conn, olderThan time.Duration) (finished map[string]State, doubt error) {
	d, finished := c.database(conn), map[string]State{}
	if busy, err := d.isBusy(ctx); err != nil {
		return nil, err
	} else if busy {
		return nil, invalid("the connection has an open transaction: end that first, or sweep with another connection")
	}
	ids, err := d.listPrepared(ctx, olderThan)
	if err != nil {
		return nil, err
	}
	for _, d.id = range ids {
		state, cause := c.Outcome(ctx, d.id)
		if state == Committed || state == Aborted {
			if err := d.finish(ctx, state == Committed); err != nil {
				return finished, err
			}
			finished[d.id] = state
			continue
		}
		if cause == nil {
			cause = &Error{Err: ErrInDoubt, Reason: "the cluster has forgotten its outcome: look for its records, and run COMMIT PREPARED or ROLLBACK PREPARED"}
		}
		stays, err := d.isPrepared(ctx) // false: its program has finished it, and has gone on
		if err != nil {
			return finished, err
		}
		if stays && doubt == nil {
			doubt = &Error{Err: cause, ID: d.id, inDoubt: true, Reason: fmt.Sprintf("transaction %s stays prepared in the database: %v", d.id, cause)}
		}
	}
	return finished, doubt
}

func (d *database) run(ctx context.Context, statement string) error {
	_, err := d.conn.ExecContext(ctx, statement)
	return err
}

// isMarked reads a setting that lasts until the database's transaction ends.
func (d *database) isMarked(ctx context.Context) (bool, error) {
	var mark string
	err := d.conn.QueryRowContext(ctx, "SHOW quorate.enlisted").Scan(&mark)
	return mark == "on", err
}

// isBusy reports whether the connection has an open transaction, and marks that transaction.
func (d *database) isBusy(ctx context.Context) (bool, error) {
	if err := d.run(ctx, "SELECT set_config('quorate.enlisted', 'on', true)"); err != nil {
		return false, err
	}
	return d.isMarked(ctx)
}

func (d *database) begin(ctx context.Context) (err error) {
	if d.guarded, err = d.isBusy(ctx); err != nil {
		return err
	}
	if d.guarded {
		return d.run(ctx, guard)
	}
	if err := d.run(ctx, "BEGIN"); err != nil {
		return err
	}
	return d.run(ctx, "SET LOCAL quorate.enlisted = 'on'")
}

func (d *database) prepare(ctx context.Context, id string) error {
	if same, err := d.isMarked(ctx); err != nil && ctx.Err() != nil {
		return err
	} else if err != nil {
		return &Error{Err: ErrAborted, Reason: fmt.Sprintf("the database's transaction has failed (%v): run the transaction again", err)}
	} else if !same {
		return invalid("the application has ended the database's transaction, so the records are aborted: never commit or roll back an enlisted connection")
	}
	if d.guarded {
		if err := d.run(ctx, "CLOSE quorate_guard"); err != nil {
			return err
		}
	}
	d.id = id
	if err := d.run(ctx, "PREPARE TRANSACTION '"+d.prefix+id+"'"); err != nil {
		return err
	}
	if prepared, err := d.isPrepared(ctx); prepared || err != nil {
		return err
	}
	return &Error{Err: ErrAborted, Reason: "the database has rolled back, because a sweep came first: run the transaction again"}
}

// needsBlock reports whether a *sql.Tx of lib/pq is still open. That driver breaks its connection if
// the Tx later finds no transaction to end.
func (d *database) needsBlock(ctx context.Context) (needs bool) {
	_ = d.conn.Raw(func(conn any) error {
		needs = d.guarded && fmt.Sprintf("%T", conn) == "*pq.conn"
		return nil
	})
	if !needs || d.id != "" {
		return needs
	}
	marked, failure := d.isMarked(ctx)
	return marked || failure != nil
}

// end passes the result of the program's own transaction to the database, unless it is in doubt.
func (d *database) end(result error) error {
	ctx, cancel := context.WithTimeout(context.Background(), finishPatience)
	defer cancel()
	if d.needsBlock(ctx) {
		defer d.run(ctx, "BEGIN READ ONLY")
	}
	if errors.Is(result, ErrInDoubt) {
		return result
	}
	if result != nil {
		if err := d.run(ctx, "ROLLBACK"); err != nil || d.id == "" {
			return err
		}
	}
	return d.finish(ctx, result == nil)
}

// finish may run in a sweep and in the program at once. The later one finds the transaction busy, and
// then gone.
func (d *database) finish(ctx context.Context, commits bool) (err error) {
	verb := map[bool]string{true: "COMMIT", false: "ROLLBACK"}[commits]
	for range finishTries {
		if err = d.runAsOwner(ctx, verb+" PREPARED '"+d.prefix+d.id+"'"); err == nil {
			return nil
		}
		if prepared, failure := d.isPrepared(ctx); failure != nil {
			return err
		} else if !prepared {
			return nil
		}
		time.Sleep(finishPause)
	}
	return err
}

// runAsOwner takes the role that was current in the prepared transaction, as after SET LOCAL ROLE.
func (d *database) runAsOwner(ctx context.Context, statement string) error {
	var owner, current string
	err := d.conn.QueryRowContext(ctx, `SELECT quote_literal(owner), quote_literal(current_setting('role')) FROM pg_prepared_xacts
		WHERE gid = $1 AND owner <> current_user AND current_setting('is_superuser') = 'off'`, d.prefix+d.id).Scan(&owner, &current)
	if err == nil {
		defer func() {
			ctx, cancel := context.WithTimeout(context.Background(), finishPatience) // the caller's may have ended
			defer cancel()
			_ = d.run(ctx, "SET ROLE "+current)
		}()
		err = d.run(ctx, "SET ROLE "+owner)
	}
	if err != nil && !errors.Is(err, sql.ErrNoRows) {
		return err
	}
	return d.run(ctx, statement)
}

func (d *database) isPrepared(ctx context.Context) (prepared bool, err error) {
	err = d.conn.QueryRowContext(ctx, "SELECT EXISTS (SELECT FROM pg_prepared_xacts WHERE gid = $1)", d.prefix+d.id).Scan(&prepared)
	return prepared, err
}

// listPrepared returns the ids of this cluster's prepared transactions that the connection may finish.
func (d *database) listPrepared(ctx context.Context, olderThan time.Duration) (ids []string, err error) {
	rows, err := d.conn.QueryContext(ctx, `SELECT gid FROM pg_prepared_xacts WHERE database = current_database()
		AND (pg_has_role(session_user, owner, 'MEMBER') OR current_setting('is_superuser') = 'on')
		AND greatest(extract(epoch FROM clock_timestamp() - prepared), 0) >= $1 ORDER BY prepared`, olderThan.Seconds())
	if err != nil {
		return nil, err
	}
	defer rows.Close()
	for rows.Next() {
		var gid string
		if err := rows.Scan(&gid); err != nil {
			return nil, err
		}
		if id := strings.TrimPrefix(gid, d.prefix); id != gid && id != "" && strings.Trim(id, "0123456789abcdef-") == "" {
			ids = append(ids, id)
		}
	}
	return ids, rows.Err()
}
