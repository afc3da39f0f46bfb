package quorate

// #include <quorate_transactions.h>
import "C"

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"time"
)

const settlePatience = time.Second // of Transactor.Close

// Transactor runs one transaction at a time. Give each goroutine its own.
type Transactor struct {
	client  *Client
	handle  *C.struct_quorate_transactor
	closed  bool
	running bool
}

// Transaction appends to any partitions of any logs together or not at all. After any call has
// failed, Commit aborts and returns the same error, so it is enough to check Commit.
type Transaction struct {
	transactor *Transactor
	lock       sync.Mutex // for the rest; each method holds it until it returns
	err        error      // of the first failed call
	ended      bool
	database   *database // nil: none is enlisted
	id         [C.QUORATE_TRANSACTION_ID_BYTES]C.char
}

// UnknownOffset is the Offset of a Part whose acknowledgement was lost. Its records are committed
// all the same.
const UnknownOffset = ^uint64(0)

// Part is what a committed transaction has appended to one partition.
type Part struct {
	Log       string
	Partition uint32
	Offset    uint64 // of the first record; those of other writers may lie between the rest
	Records   uint64 // 0: the partition only had a condition, a name or a group's offset
}

// Name makes a transactor fence the older transactors of this name. Partition 0 of the log keeps
// the name, so all instances of a program must choose the same log.
func Name(name, log string) Option {
	if name == "" {
		return Option{err: invalid("Name is empty: give a name such as \"billing-1\"")}
	}
	return Option{name: "name", value: name, also: []string{"name_log", log}}
}

// Transactor opens a transactor. The options are the settings of quorate_transactor_open. Here,
// Timeout limits a transaction that streams its records.
func (c *Client) Transactor(ctx context.Context, options ...Option) (*Transactor, error) {
	t := &Transactor{client: c}
	err := c.callWithSettings(ctx, &c.closing, "", options, func(_ *C.char, settings **C.char) C.int {
		var handle *C.struct_quorate_transactor
		code := C.quorate_transactor_open(c.handle, settings, &handle)
		if code == C.QUORATE_OK {
			t.handle, c.transactors[t] = handle, struct{}{}
		}
		return code
	})
	if err != nil {
		return nil, err
	}
	return t, nil
}

// Begin begins a transaction, which Commit or Abort must end. Only the first call of a named
// transactor waits, until it has the name.
func (t *Transactor) Begin(ctx context.Context) (*Transaction, error) {
	var busy bool
	err := t.client.call(ctx, &t.closed, func() (code C.int) {
		if busy = t.running; !busy {
			code = C.quorate_transaction_begin(t.handle, 0)
			t.running = code == C.QUORATE_OK
		}
		return code
	})
	if busy {
		err = invalid("a transaction is under way: commit or abort it first, or use another transactor")
	}
	if err != nil {
		return nil, err
	}
	return &Transaction{transactor: t}, nil
}

// Close aborts an open transaction, and waits up to a second until all partitions know the
// outcomes. The nodes finish the rest.
func (t *Transactor) Close(ctx context.Context) {
	if t.client.now(&t.closed, func() { C.quorate_transaction_abort(t.handle); t.closed = true }) != nil {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, settlePatience)
	defer cancel()
	_ = t.client.call(ctx, nil, func() C.int { return C.quorate_transactor_settle(t.handle, 0) })
	_ = t.client.now(nil, func() { // a closed client has freed the handle
		C.quorate_transactor_close(t.handle)
		delete(t.client.transactors, t)
		t.client.wake()
	})
}

// Send adds a record. Its partition is that of its key. The records without a key share one.
func (x *Transaction) Send(ctx context.Context, log string, record Record) error {
	return x.send(ctx, log, &record, C.struct_quorate_record{})
}

// SendTo is Send with a partition of the caller's choice.
func (x *Transaction) SendTo(ctx context.Context, log string, partition uint32, record Record) error {
	return x.send(ctx, log, &record, C.struct_quorate_record{flags: C.QUORATE_RECORD_PARTITION, partition: C.uint32_t(partition)})
}

// Expect makes Commit fail with ErrConflict unless the partition ends at offset. Call it before the
// partition's first record.
func (x *Transaction) Expect(ctx context.Context, log string, partition uint32, offset uint64) error {
	return x.add(ctx, log, func(handle *C.struct_quorate_transactor, log *C.char) C.int {
		return C.quorate_transaction_expect(handle, log, C.uint32_t(partition), C.uint64_t(offset), 0)
	})
}

// HoldFence makes Commit fail with ErrFenced unless epoch, from Producer.Fence, still holds the
// partition's fence. Call it before the partition's first record.
func (x *Transaction) HoldFence(ctx context.Context, log string, partition uint32, epoch uint64) error {
	return x.add(ctx, log, func(handle *C.struct_quorate_transactor, log *C.char) C.int {
		return C.quorate_transaction_hold_fence(handle, log, C.uint32_t(partition), C.uint64_t(epoch), 0)
	})
}

// Consume commits the group's offsets too, for all records that the member has returned. After an
// abort, the member returns them again. Call it first, so that it precedes any failure. The member
// needs ExplicitCommits. Take no more records until the transaction has ended.
func (x *Transaction) Consume(member *Consumer) error {
	return x.step(func() error {
		t := x.transactor
		if member.client != t.client || member.member == nil || member.member.automatic {
			return invalid("open the consumer on the transactor's client, with Group and ExplicitCommits")
		}
		var closed bool
		err := t.client.call(context.Background(), &t.closed, func() (code C.int) {
			if closed = member.closed; !closed {
				code = C.quorate_transaction_consume(t.handle, member.handle)
			}
			return code
		})
		if closed {
			return ErrClosed
		}
		return err
	})
}

// Flush streams the records so far, and waits until they are durable. Readers of their partitions
// then wait for the outcome.
func (x *Transaction) Flush(ctx context.Context) error {
	return x.add(ctx, "", func(handle *C.struct_quorate_transactor, _ *C.char) C.int {
		return C.quorate_transaction_flush(handle, 0)
	})
}

// ID returns the id, for Client.Outcome. The transaction needs a record or a condition first.
func (x *Transaction) ID(ctx context.Context) (string, error) {
	x.lock.Lock()
	defer x.lock.Unlock()
	if x.id[0] == 0 && x.err == nil {
		x.err = x.pin(ctx)
	}
	if x.id[0] == 0 {
		return "", x.err
	}
	return C.GoString(&x.id[0]), nil
}

// Commit ends the transaction, and returns its parts in the order of first use. If the error matches
// ErrInDoubt, the transaction may be committed, and the *Error has its ID. After any other error it
// is aborted.
func (x *Transaction) Commit(ctx context.Context) (parts []Part, err error) {
	x.lock.Lock()
	defer x.lock.Unlock()
	if x.ended {
		return nil, x.err
	}
	err = x.err
	if err == nil && x.database != nil {
		if err = x.pin(ctx); err == nil {
			err = x.database.prepare(ctx, C.GoString(&x.id[0]))
		}
	}
	if err == nil {
		parts, err = x.commit(ctx)
	}
	return parts, x.end(err)
}

// Abort ends the transaction without its records. It does nothing after Commit, so defer it.
func (x *Transaction) Abort() {
	x.lock.Lock()
	defer x.lock.Unlock()
	if !x.ended {
		_ = x.end(ErrAborted)
	}
}

// step runs a call of an open transaction, and remembers its failure.
func (x *Transaction) step(call func() error) error {
	x.lock.Lock()
	defer x.lock.Unlock()
	if x.err == nil {
		x.err = call()
	}
	return x.err
}

func (x *Transaction) add(ctx context.Context, log string, attempt func(*C.struct_quorate_transactor, *C.char) C.int) error {
	t := x.transactor
	return x.step(func() error {
		return withTexts(log, nil, func(texts []*C.char) error {
			return t.client.call(ctx, &t.closed, func() C.int { return attempt(t.handle, texts[0]) })
		})
	})
}

func (x *Transaction) send(ctx context.Context, log string, record *Record, raw C.struct_quorate_record) error {
	err := copyRecord(&raw, record)
	defer freeRecords([]C.struct_quorate_record{raw})
	if err != nil {
		return x.step(func() error { return err })
	}
	return x.add(ctx, log, func(handle *C.struct_quorate_transactor, log *C.char) C.int {
		return C.quorate_transaction_send(handle, log, &raw, 0)
	})
}

func (x *Transaction) pin(ctx context.Context) error {
	t := x.transactor
	return t.client.call(ctx, &t.closed, func() C.int { return C.quorate_transaction_id(t.handle, 0, &x.id[0]) })
}

// commit trusts only an answer of the library. If anything else ends the wait, the result is in doubt.
func (x *Transaction) commit(ctx context.Context) (parts []Part, err error) {
	t := x.transactor
	var code C.int
	err = t.client.call(ctx, &t.closed, func() C.int {
		code = C.quorate_transaction_commit(t.handle, 0)
		raw := C.struct_quorate_part{size: C.sizeof_struct_quorate_part}
		for code == C.QUORATE_OK && C.quorate_transaction_part(t.handle, C.size_t(len(parts)), &raw) == C.QUORATE_OK {
			parts = append(parts, Part{C.GoString(raw.log), uint32(raw.partition), uint64(raw.offset), uint64(raw.count)})
		}
		return code
	})
	if code == C.QUORATE_AGAIN {
		err = &Error{Err: err, Reason: fmt.Sprintf("the transaction may or may not be committed (%v): ask for its outcome", err), inDoubt: true}
	}
	return parts, err
}

// end frees the transactor for the next transaction, and returns the result for the caller.
func (x *Transaction) end(result error) error {
	t, unfinished := x.transactor, errors.Is(result, ErrInDoubt)
	x.ended, x.err = true, invalid("the transaction has ended: begin a new one")
	_ = t.client.now(&t.closed, func() { // closing the transactor has ended the transaction too
		C.quorate_transaction_abort(t.handle)
		C.quorate_transaction_id(t.handle, 0, &x.id[0])
	})
	if x.database != nil {
		err := x.database.end(result)
		if unfinished = err != nil; unfinished && result == nil {
			result = &Error{Err: err, inDoubt: true, Reason: fmt.Sprintf(
				"the transaction is committed, but the database has not confirmed its half (%v): run a sweep, and do not repeat the transaction", err)}
		}
	}
	_ = t.client.now(&t.closed, func() {
		if unfinished { // somebody will ask for the outcome
			C.quorate_transaction_keep_outcome(t.handle)
		}
		t.running = false
	})
	if doubt, isOurs := result.(*Error); isOurs && errors.Is(doubt, ErrInDoubt) {
		doubt.ID = C.GoString(&x.id[0])
	}
	return result
}
