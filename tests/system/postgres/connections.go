// The twin of connections.py. The compiler refuses a *sql.DB or a *sql.Tx in place of a *sql.Conn.
package main

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"os"

	_ "github.com/jackc/pgx/v4/stdlib"
	_ "github.com/lib/pq"

	"quorate.invalid/quorate.git/dataplane/client/go"
)

const asTenant = `SET LOCAL ROLE "Tenant's"`

var (
	ctx        = context.Background()
	client     = must(quorate.Connect(ctx, os.Args[1], os.Args[2]))
	transactor = must(client.Transactor(ctx))
	number     int
)

func must[T any](value T, err error) T {
	if err != nil {
		panic(err)
	}
	return value
}

func expect(holds bool, what ...any) {
	if !holds {
		panic(fmt.Sprintln(what...))
	}
}

// begin returns a transaction with a record, and the statement that inserts its row.
func begin(kept bool) (*quorate.Transaction, string) {
	number++
	key, x := fmt.Sprint("go-", number), must(transactor.Begin(ctx))
	must(0, x.Send(ctx, "rows", quorate.Record{Value: []byte(key)}))
	fmt.Println(key, map[bool]string{true: "kept", false: "dropped"}[kept])
	return x, "INSERT INTO keys VALUES ('" + key + "')"
}

func try(conn *sql.Conn, wanted error, work func(insert string)) {
	x, insert := begin(wanted == nil)
	must(0, x.Enlist(ctx, conn))
	if wanted == quorate.ErrConflict {
		x.Expect(ctx, "left", 1, 1e9)
	}
	work(insert)
	_, err := x.Commit(ctx)
	expect(errors.Is(err, wanted), err, "instead of", wanted)
}

func withConn(conn *sql.Conn) {
	run := func(statement string) { must(conn.ExecContext(ctx, statement)) }
	run("SET ROLE other")
	for _, first := range []string{"SET TRANSACTION ISOLATION LEVEL SERIALIZABLE", asTenant, "SAVEPOINT inner_block"} {
		for _, wanted := range []error{quorate.ErrConflict, nil} {
			try(conn, wanted, func(insert string) { run(first); run(insert) })
		}
	}
	try(conn, quorate.ErrAborted, func(insert string) { run(insert); conn.ExecContext(ctx, insert) })
	try(conn, quorate.ErrConfig, func(insert string) { run(insert); run("ROLLBACK") })

	x, insert := begin(true) // leave what a crash after Quorate's commit leaves
	must(x.Commit(ctx))
	id := must(x.ID(ctx))
	run("BEGIN; " + asTenant + "; " + insert + "; PREPARE TRANSACTION 'quorate:" + os.Args[2] + ":" + id + "'")
	expect(must(client.Sweep(ctx, conn, 0))[id] == quorate.Committed, "the sweep has missed", id)
	run("SELECT 1 / (current_user = 'other')::int")
}

func withTx(conn *sql.Conn, wanted error) {
	defer conn.Close()
	tx := must(conn.BeginTx(ctx, &sql.TxOptions{Isolation: sql.LevelSerializable}))
	defer tx.Rollback()
	_, err := client.Sweep(ctx, conn, 0)
	expect(errors.Is(err, quorate.ErrConfig), "a sweep inside a transaction:", err)
	try(conn, wanted, func(insert string) {
		must(tx.Exec(insert))
		if wanted == quorate.ErrAborted {
			tx.Exec(insert)
		}
		expect(wanted != quorate.ErrConfig || tx.Commit() != nil, "the application's own commit has succeeded")
	})
}

func main() {
	for _, driver := range []string{"postgres", "pgx"} {
		db := must(sql.Open(driver, "sslmode=disable"))
		withConn(must(db.Conn(ctx)))
		for _, wanted := range []error{nil, quorate.ErrConflict, quorate.ErrConfig, quorate.ErrAborted, nil} {
			withTx(must(db.Conn(ctx)), wanted)
		}
	}
}
