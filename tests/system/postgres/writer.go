// The twin of writer.py.
package main

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"os"
	"sort"
	"strings"
	"time"

	_ "github.com/lib/pq"

	"quorate.invalid/quorate.git/dataplane/client/go"
)

var (
	ctx        = context.Background()
	client     = must(quorate.Connect(ctx, os.Args[1], os.Args[2]))
	transactor = must(client.Transactor(ctx))
	db         = must(sql.Open("postgres", "sslmode=disable application_name="+os.Args[3]))
	conn       *sql.Conn
	tx         *quorate.Transaction
)

func must[T any](value T, err error) T {
	if err != nil {
		panic(err)
	}
	return value
}

func connect() *sql.Conn {
	if conn == nil || conn.PingContext(ctx) != nil {
		conn = must(db.Conn(ctx))
	}
	return conn
}

func begin(key string) string {
	tx = must(transactor.Begin(ctx))
	must(0, tx.Enlist(ctx, connect()))
	must(conn.ExecContext(ctx, "INSERT INTO keys VALUES ($1)", key))
	tx.Send(ctx, "right", quorate.Record{Value: []byte(key)})
	tx.Send(ctx, "rows", quorate.Record{Key: []byte(key), Value: []byte(key)})
	id, _ := tx.ID(ctx) // Commit reports any failure
	return id
}

func doubt(err error) string {
	if !errors.Is(err, quorate.ErrInDoubt) {
		panic(err)
	}
	return "in doubt " + err.(*quorate.Error).ID
}

func commit(seconds string) string {
	limited, cancel := context.WithTimeout(ctx, must(time.ParseDuration(seconds+"s")))
	defer cancel()
	if _, err := tx.Commit(limited); err == nil {
		return "committed"
	} else if errors.Is(err, quorate.ErrInDoubt) {
		return doubt(err)
	}
	return "aborted"
}

func sweep(seconds string) string {
	finished, err := client.Sweep(ctx, connect(), must(time.ParseDuration(seconds+"s")))
	if err != nil {
		return doubt(err)
	}
	var states []string
	for _, state := range finished {
		states = append(states, string(state))
	}
	sort.Strings(states)
	return strings.Join(states, " ")
}

func obey(command, argument string) string {
	switch command + " " + argument {
	case "spoil quorate":
		tx.Expect(ctx, "left", 1, 1e9)
	case "spoil database":
		conn.ExecContext(ctx, "SELECT 1 / 0")
	case "abort now":
		tx.Abort()
	default:
		return map[string]func(string) string{"begin": begin, "commit": commit, "sweep": sweep, "repeat": repeat}[command](argument)
	}
	return ""
}

func repeat(prefix string) string {
	for number := 0; ; number++ {
		key := fmt.Sprint(prefix, "-", number)
		begin(key)
		fmt.Println(key, commit("30"))
	}
}

func main() {
	var command, argument string
	for {
		if _, err := fmt.Scan(&command, &argument); err != nil {
			return
		}
		fmt.Println(obey(command, argument))
	}
}
