package kv

import (
	"context"
	"crypto/rand"
	"encoding/binary"
	"errors"
	"math"
	"sync"

	"quorate.invalid/quorate.git/dataplane/client/go"
)

// AnyRevision makes Set unconditional.
const AnyRevision = math.MaxUint64

// ErrChanged says that a key has another revision than Set demands.
var ErrChanged = errors.New("the key has another revision")

// Client has no state. Any goroutine may use it.
type Client struct {
	cluster *quorate.Client
	caller  *quorate.Caller
	name    string
	senders sync.Pool // of *quorate.Command; each has one command in flight
}

// Open returns a client that closes with the cluster's.
func Open(ctx context.Context, cluster *quorate.Client, name string) (*Client, error) {
	caller, err := cluster.Caller(ctx, name)
	return &Client{cluster, caller, name, sync.Pool{New: func() any { return &quorate.Command{Sender: rand.Text()} }}}, err
}

// Get is linearizable. It also returns the store's latest revision.
func (c *Client) Get(ctx context.Context, key string) (Entry, uint64, error) {
	result, err := c.caller.Query(ctx, []byte(key))
	if err != nil {
		return Entry{}, 0, err
	}
	entry, err := Decode(result[8:])
	return entry, binary.BigEndian.Uint64(result), err
}

// Set stores the entry, or deletes its key unless it Exists, if the key has the entry's Revision.
// It returns the new revision. The change applies once, although Set repeats a command that is in doubt.
func (c *Client) Set(ctx context.Context, entry Entry) (uint64, error) {
	if len(entry.Key) > 1<<10 || len(entry.Value) > 60<<10 || entry.TTL < 0 { // the limits of a query and its result
		return 0, errors.New("a key has at most 1 KiB, a value at most 60 KiB, and a TTL is not negative")
	}
	command := c.senders.Get().(*quorate.Command)
	defer c.senders.Put(command)
	command.Data, command.Sequence = entry.Encode(), command.Sequence+1
	for doubt := error(nil); ; {
		var reply []byte
		result, err := c.caller.Send(ctx, *command)
		if err == nil {
			reply, err = result.Wait(ctx)
		}
		if refusal, is := errors.AsType[*quorate.Error](err); is && refusal.Reason == ErrChanged.Error() {
			return 0, ErrChanged
		} else if err == nil {
			return binary.BigEndian.Uint64(reply), nil
		} else if !errors.Is(err, quorate.ErrInDoubt) || ctx.Err() != nil {
			return 0, errors.Join(doubt, err)
		}
		doubt = err
	}
}

// Watch passes a key's entry to a function, and then each later one, until the context ends.
func (c *Client) Watch(ctx context.Context, key string, each func(Entry)) error {
	// Changes are published after they apply, so this consumer has all that Get misses.
	changes, err := c.cluster.Consumer(ctx, c.name+".changes", quorate.FromEnd(), quorate.Follow())
	if err != nil {
		return err
	}
	defer changes.Close()
	entry, seen, err := c.Get(ctx, key)
	for isNew := true; err == nil; isNew = entry.Key == key && entry.Revision > seen {
		if isNew {
			each(entry)
		}
		var record quorate.Record
		if record, err = changes.Next(ctx); err == nil {
			entry, err = Decode(record.Value)
		}
	}
	return err
}
