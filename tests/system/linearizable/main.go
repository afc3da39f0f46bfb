// The programs of linearizable.py:
//
//	linearizable serve ENDPOINTS CLUSTER SOCKET [SETTING VALUE]...   an instance of the store
//	linearizable call ENDPOINTS CLUSTER SEED PICTURE SOCKET...       its callers, and their judge
//	linearizable time ENDPOINTS CLUSTER                              commands against plain appends
package main

import (
	"context"
	"fmt"
	"io"
	"log"
	"os"
	"sort"
	"time"

	"quorate.invalid/quorate.git/dataplane/client/go"
)

var ctx = context.Background()

func check(err error) {
	if err != nil {
		log.Fatal(err)
	}
}

func must[T any](value T, err error) T {
	check(err)
	return value
}

// idle is a state machine without work, so that only the library and the binding take time.
type idle struct{}

func (idle) Apply(*quorate.Step, []byte) []byte { return nil }
func (idle) Save(io.Writer) error               { return nil }
func (idle) Load(io.Reader) error               { return nil }

// timeCommands alternates between short runs of appends and of commands, so that both meet the same noise.
func timeCommands(client *quorate.Client) {
	const rounds, run = 21, 100 // the first round is a warm-up
	producer, machine, data := must(client.Producer(ctx, "demo")), must(client.Machine(ctx, "timed", idle{})), make([]byte, 100)
	calls := []func(){func() { must(producer.Append(ctx, quorate.Record{Value: data})) }, func() { must(machine.Submit(ctx, data)) }}
	times := make([][]float64, len(calls))
	for i := 0; i < rounds*run*len(calls); i++ {
		kind, start := i/run%len(calls), time.Now()
		calls[kind]()
		times[kind] = append(times[kind], float64(time.Since(start))/float64(time.Microsecond))
	}
	median := func(all []float64) float64 {
		sort.Float64s(all)
		return all[len(all)/2]
	}
	appended, submitted := median(times[0][run:]), median(times[1][run:])
	fmt.Printf("p50 with %d bytes: append %.0f us, submit to result %.0f us, ratio %.2f\n", len(data), appended, submitted, submitted/appended)
}

func main() {
	connect := func() *quorate.Client { return must(quorate.Connect(ctx, os.Args[2], os.Args[3])) }
	switch os.Args[1] {
	case "serve":
		serve(connect(), os.Args[4], os.Args[5:])
	case "call":
		client := connect()
		judgeKeyed := callKeyedStore(client)
		history := callUntilEndOfInput(os.Args[4], os.Args[6:])
		judge(client, history, os.Args[5], judgeKeyed())
	case "time":
		timeCommands(connect())
	}
}
