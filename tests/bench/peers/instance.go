// An instance of the machines that callers.go uses. Usage: instance ENDPOINTS CLUSTER SNAPSHOT_MIB
package main

import (
	"context"
	"io"
	"log"
	"os"
	"strconv"

	"quorate.invalid/quorate.git/dataplane/client/go"
	"quorate.invalid/quorate.git/dataplane/client/go/example/kv"
)

// idle does no work, so that only the library and the binding take time. After a command, its snapshot has a given size.
type idle struct{ mebibytes, saved int }

func (i *idle) Apply(*quorate.Step, []byte) []byte { i.saved = i.mebibytes; return nil }
func (i *idle) Load(io.Reader) error               { return nil }
func (i *idle) FrozenCopy() quorate.Saver          { return new(*i) }

func (i *idle) Save(snapshot io.Writer) (err error) {
	piece := make([]byte, 1<<20)
	for left := i.saved; left > 0 && err == nil; left-- {
		_, err = snapshot.Write(piece)
	}
	return err
}

func must[T any](value T, err error) T {
	if err != nil {
		log.Fatal(err)
	}
	return value
}

func main() {
	ctx := context.Background()
	client := must(quorate.Connect(ctx, os.Args[1], os.Args[2]))
	keyed := must(client.Machine(ctx, "kv", kv.NewStore("kv")))
	bare := must(client.Machine(ctx, "idle", &idle{mebibytes: must(strconv.Atoi(os.Args[3]))}))
	select {
	case <-keyed.Done():
		log.Fatal(keyed.Err())
	case <-bare.Done():
		log.Fatal(bare.Err())
	}
}
