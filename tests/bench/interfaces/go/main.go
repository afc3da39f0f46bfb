// The loads through the Go binding. ../README.md describes the arguments and the output.
package main

import (
	"bufio"
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"log"
	"os"
	"slices"
	"strconv"
	"sync"
	"time"

	quorate "quorate.invalid/quorate.git/dataplane/client/go"
)

func check(err error) {
	if err != nil {
		log.Fatal(err)
	}
}

func must[T any](value T, err error) T {
	check(err)
	return value
}

type tally struct{ count, bytes int }

func (t *tally) add(value []byte) { t.count++; t.bytes += len(value) }

func (t *tally) Apply(_ *quorate.Step, command []byte) []byte { t.add(command); return nil }
func (t *tally) Save(io.Writer) error                         { return errors.ErrUnsupported }
func (t *tally) Load(io.Reader) error                         { return errors.ErrUnsupported }

func main() {
	row, name, ctx := os.Args[1], os.Args[2], context.Background()
	var records []quorate.Record
	for line := range bytes.Lines(must(os.ReadFile(os.Args[3]))) {
		record := quorate.Record{Value: line[:len(line)-1]}
		if os.Args[4] == "keyed" {
			record.Key = line[6:14]
		}
		records = append(records, record)
	}
	client := must(quorate.Connect(ctx, "", ""))
	defer client.Close(ctx)
	openMachine := func(state *tally) *quorate.Machine {
		return must(client.Machine(ctx, name, state, quorate.Set("candidate", "no")))
	}
	var applied tally
	machine := sync.OnceValue(func() *quorate.Machine { return openMachine(&applied) })
	producer := sync.OnceValue(func() *quorate.Producer { return must(client.Producer(ctx, name)) })
	transactor := sync.OnceValue(func() *quorate.Transactor { return must(client.Transactor(ctx)) })

	for lines := bufio.NewScanner(os.Stdin); lines.Scan(); {
		var handled tally
		consume := func(options ...quorate.Option) *quorate.Consumer {
			consumer := must(client.Consumer(ctx, name, options...))
			for record, err := range consumer.Records(ctx) {
				check(err)
				handled.add(record.Value)
			}
			return consumer
		}
		switch row {
		case "append":
			producer := producer()
			for _, record := range records {
				must(producer.Send(ctx, record))
				handled.add(record.Value)
			}
			check(producer.Flush(ctx))
		case "read":
			consume().Close()
		case "group":
			member := consume(quorate.Group(lines.Text()))
			check(member.Commit(ctx))
			check(member.Leave(ctx))
		case "transaction":
			for batch := range slices.Chunk(records, 10) {
				transaction := must(transactor().Begin(ctx))
				for _, record := range batch {
					check(transaction.Send(ctx, name, record))
					handled.add(record.Value)
				}
				must(transaction.Commit(ctx))
			}
		case "search":
			since := time.Unix(0, must(strconv.ParseInt(lines.Text(), 10, 64)))
			for range records {
				consumer := must(client.Consumer(ctx, name, quorate.Since(since)))
				handled.add(must(consumer.Next(ctx)).Value)
				consumer.Close()
			}
		case "command":
			machine := machine()
			var last *quorate.Result
			for _, record := range records {
				last = must(machine.Send(ctx, quorate.Command{Data: record.Value}))
			}
			must(last.Wait(ctx))
			check(machine.Read(ctx, func() { handled, applied = applied, tally{} }))
		case "catch-up":
			var state tally
			machine := openMachine(&state)
			check(machine.Read(ctx, func() { handled = state }))
			check(machine.Close(ctx))
		}
		fmt.Println(handled.count, handled.bytes)
	}
}
