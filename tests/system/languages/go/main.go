// The Go binding's driver for languages.py. ../README.md describes the protocol.
package main

import (
	"bufio"
	"context"
	"encoding/hex"
	"errors"
	"fmt"
	"io"
	"os"
	"strconv"
	"strings"
	"time"

	"quorate.invalid/quorate.git/dataplane/client/go"
)

const again = 5 // the code of a wait that has ended early

var (
	ctx         = context.Background()
	client      *quorate.Client
	producer    *quorate.Producer
	deliveries  []*quorate.Delivery
	consumer    *quorate.Consumer
	last        quorate.Record
	transactor  *quorate.Transactor
	transaction *quorate.Transaction
	election    *quorate.Election
	machine     *quorate.Machine
	state       *store
)

// failure is a panic that becomes the answer "error".
type failure struct{ err error }

func check(err error) {
	if err != nil {
		panic(failure{err})
	}
}

func must[T any](value T, err error) T {
	check(err)
	return value
}

func number(word string) uint64    { return must(strconv.ParseUint(word, 10, 64)) }
func partition(word string) uint32 { return uint32(number(word)) }
func yesNo(is bool) string         { return map[bool]string{true: "yes", false: "no"}[is] }
func toHex(data []byte) string     { return "x" + hex.EncodeToString(data) }

func fromHex(word string) []byte {
	if word == "-" {
		return nil
	}
	return must(hex.DecodeString(word[1:]))
}

// recordOf ignores the partition, which is the first word.
func recordOf(words []string) quorate.Record {
	record := quorate.Record{Key: fromHex(words[1]), Value: fromHex(words[2])}
	if words[3] != "0" {
		record.Timestamp = time.Unix(0, int64(number(words[3])))
	}
	for i := 4; i < len(words); i += 2 {
		record.Headers = append(record.Headers, quorate.Header{Name: string(fromHex(words[i])), Value: fromHex(words[i+1])})
	}
	return record
}

func wordsOf(record quorate.Record) []any {
	words := []any{record.Offset, record.AppendTime.UnixNano(), record.Partition, "-", toHex(record.Value), 0}
	if record.Key != nil {
		words[3] = toHex(record.Key)
	}
	if !record.Timestamp.IsZero() {
		words[5] = record.Timestamp.UnixNano()
	}
	for _, header := range record.Headers {
		words = append(words, toHex([]byte(header.Name)), toHex(header.Value))
	}
	return words
}

func closeObject(kind string) {
	switch {
	case kind == "producer" && producer != nil:
		defer func() { producer, deliveries = nil, nil }()
		check(producer.Close(ctx))
	case kind == "consumer" && consumer != nil:
		consumer.Close()
		consumer = nil
	case kind == "transactor" && transactor != nil:
		transactor.Close(ctx)
		transactor = nil
	case kind == "election" && election != nil:
		election.Close()
		election = nil
	case kind == "machine" && machine != nil:
		defer func() { machine = nil }()
		check(machine.Close(ctx))
	}
}

// runWaiting runs the commands whose first word is a WAIT. The words follow that.
func runWaiting(ctx context.Context, command string, words []string) []any {
	switch command {
	case "result":
		stored, err := deliveries[0].Wait(ctx)
		if !errors.Is(err, context.DeadlineExceeded) {
			deliveries = deliveries[1:]
		}
		check(err)
		return []any{stored.Partition, stored.Offset}
	case "next":
		if record, err := consumer.Next(ctx); err != io.EOF {
			last = must(record, err)
			return wordsOf(last)
		}
	case "campaign":
		won := must(election.Campaign(ctx))
		return []any{won.Epoch, won.End}
	case "await-loss":
		tenure, cancel := election.WhileElected(context.Background())
		defer cancel()
		check(waitFor(ctx, tenure.Done()))
	case "observe":
		if holder := must(election.Observe(ctx)); holder.Epoch != 0 {
			return []any{holder.Name, holder.Epoch}
		}
	case "submit":
		sent := quorate.Command{Data: []byte(strings.Join(words[2:], " "))}
		if words[0] != "-" {
			sent.Sender, sent.Sequence = words[0], number(words[1])
		}
		return []any{toHex(must(must(machine.Send(context.Background(), sent)).Wait(ctx)))}
	case "read":
		var value string
		check(machine.Read(ctx, func() { value = state.values[words[0]] }))
		return []any{toHex([]byte(value))}
	case "await-end":
		check(waitFor(ctx, machine.Done()))
		check(machine.Err())
	default:
		panic("unknown command " + command)
	}
	return nil
}

func waitFor(ctx context.Context, done <-chan struct{}) error {
	select {
	case <-done:
		return nil
	case <-ctx.Done():
		return ctx.Err()
	}
}

func run(command string, words []string) []any {
	switch command {
	case "close":
		closeObject(words[0])
	case "producer":
		producer = must(client.Producer(ctx, words[0]))
	case "send":
		if words[0] == "-" {
			deliveries = append(deliveries, must(producer.Send(ctx, recordOf(words))))
		} else {
			deliveries = append(deliveries, must(producer.SendTo(ctx, partition(words[0]), recordOf(words))))
		}
	case "send-at":
		var records []quorate.Record
		for _, word := range words[2:] {
			records = append(records, quorate.Record{Value: fromHex(word)})
		}
		deliveries = append(deliveries, must(producer.SendAt(ctx, partition(words[0]), number(words[1]), records...)))
	case "exit":
		os.Exit(7)
	case "flood":
		record := quorate.Record{Value: make([]byte, number(words[1]))}
		for left := number(words[0]); left > 0; left-- {
			must(producer.Send(ctx, record))
		}
		check(producer.Flush(ctx))
	case "flush":
		check(producer.Flush(ctx))
	case "resume":
		check(producer.Resume())
	case "fence":
		fence := must(producer.Fence(ctx, partition(words[0])))
		return []any{fence.Epoch, fence.End}
	case "trim":
		check(client.Trim(ctx, words[0], partition(words[1]), number(words[2])))
	case "lift":
		check(producer.LiftFence(ctx, partition(words[0])))
	case "consumer":
		consumer = must(client.Consumer(ctx, words[0], quorate.Set("from", words[1]), quorate.Set("follow", words[2] == "follow")))
	case "member":
		consumer = must(client.Consumer(ctx, words[0], quorate.Group(words[1]), quorate.Set("commit", words[2]),
			quorate.Set("follow", words[3] == "follow")))
	case "mark":
		check(consumer.Mark(last))
	case "commit-marks":
		check(consumer.Commit(ctx))
	case "transactor":
		var options []quorate.Option
		if words[0] != "-" {
			options = append(options, quorate.Name(words[0], strings.TrimPrefix(words[1], "-")))
		}
		transactor = must(client.Transactor(ctx, options...))
	case "begin":
		transaction = must(transactor.Begin(ctx))
	case "commit":
		must(transaction.Commit(ctx))
	case "abort":
		transaction.Abort()
	case "add":
		if words[1] == "-" {
			check(transaction.Send(ctx, words[0], recordOf(words[1:])))
		} else {
			check(transaction.SendTo(ctx, words[0], partition(words[1]), recordOf(words[1:])))
		}
	case "expect":
		check(transaction.Expect(ctx, words[0], partition(words[1]), number(words[2])))
	case "hold-fence":
		check(transaction.HoldFence(ctx, words[0], partition(words[1]), number(words[2])))
	case "consume":
		check(transaction.Consume(consumer))
	case "election":
		election = must(client.Election(ctx, words[0], quorate.Set("name", words[1]), quorate.Set("lease_ms", words[2])))
	case "holds":
		return []any{yesNo(election.Left() > 0)}
	case "resign":
		check(election.Resign(ctx))
	case "machine":
		state = &store{name: words[1], values: map[string]string{}}
		machine = must(client.Machine(ctx, words[0], state, quorate.Set("name", words[1]), quorate.Set("lease_ms", words[2]),
			quorate.Set("snapshot_bytes", words[3]), quorate.Set("candidate", words[4])))
	case "snapshot":
		check(machine.RequestSnapshot())
	case "status":
		status := must(machine.Status())
		return []any{status.Applied, status.End, status.Snapshot, status.Epoch, yesNo(machine.IsElected())}
	default:
		limited, cancel := context.WithTimeout(ctx, time.Duration(number(words[0]))*time.Microsecond)
		defer cancel()
		return runWaiting(limited, command, words[1:])
	}
	return nil
}

func answer(step func() []any) {
	defer func() {
		switch cause := recover().(type) {
		case nil:
		case failure:
			code := quorate.Code(-1)
			if !errors.As(cause.err, &code) && errors.Is(cause.err, context.DeadlineExceeded) {
				code = again
			}
			doubt := map[bool]string{true: "doubt", false: "sure"}[errors.Is(cause.err, quorate.ErrInDoubt)]
			fmt.Println("error", int(code), doubt, strings.Join(strings.Fields(cause.err.Error()), " "))
		default:
			panic(cause)
		}
	}()
	fmt.Println(append([]any{"ok"}, step()...)...)
}

func main() {
	answer(func() []any {
		arguments := append(os.Args[1:], "", "", "")
		client = must(quorate.Connect(ctx, arguments[0], arguments[1], quorate.Set("timeout_ms", arguments[2])))
		return nil
	})
	if client == nil {
		os.Exit(1)
	}
	lines := bufio.NewScanner(os.Stdin)
	for lines.Buffer(nil, 1<<30); lines.Scan(); {
		words := strings.Split(lines.Text(), " ")
		answer(func() []any { return run(words[0], words[1:]) })
	}
	check(client.Close(ctx))
}
