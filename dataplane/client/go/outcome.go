package quorate

/*
#include <quorate_transactions.h>

void quorateAddUndecided(void *user, struct quorate_undecided *part);
*/
import "C"

import (
	"context"
	"fmt"
	"runtime/cgo"
	"slices"
	"time"
	"unsafe"
)

// State is what has become of a transaction.
type State string

const (
	Open      State = "open"     // the transaction may still add records
	Prepared  State = "prepared" // its commit has begun
	Committed State = "committed"
	Aborted   State = "aborted"
	Forgotten State = "forgotten" // the cluster no longer knows whether it committed
)

var states = map[C.int]State{
	C.QUORATE_TRANSACTION_OPEN: Open, C.QUORATE_TRANSACTION_PREPARED: Prepared, C.QUORATE_TRANSACTION_COMMITTED: Committed,
	C.QUORATE_TRANSACTION_ABORTED: Aborted, C.QUORATE_TRANSACTION_FORGOTTEN: Forgotten,
}

// Undecided is the part of an undecided transaction in one partition.
type Undecided struct {
	ID        string
	Name      string // of its transactor, if this partition keeps the name
	Log       string
	Partition uint32
	State     State
	Offset    uint64 // readers wait here; math.MaxUint64: the part has no records
	End       uint64 // of the partition
	Age       time.Duration
}

// Outcome returns the final outcome of a transaction: Committed, Aborted or Forgotten. It decides an
// undecided transaction.
func (c *Client) Outcome(ctx context.Context, id string) (State, error) {
	return c.ask(ctx, id, "", func(client *C.struct_quorate_client, id, _ *C.char, state *C.int) C.int {
		return C.quorate_transaction_outcome(client, id, state)
	})
}

// State returns the present state of a transaction. Aborted is not final here: it also stands for a
// transaction that has not reached the nodes yet.
func (c *Client) State(ctx context.Context, id string) (State, error) {
	return c.ask(ctx, id, "", func(client *C.struct_quorate_client, id, _ *C.char, state *C.int) C.int {
		return C.quorate_transaction_state(client, id, state)
	})
}

// Force is for an operator, when another partition of the transaction is lost for good. It commits
// or aborts this part, whatever the others do.
func (c *Client) Force(ctx context.Context, part Undecided, commit bool) (State, error) {
	return c.ask(ctx, part.ID, part.Log, func(client *C.struct_quorate_client, id, log *C.char, state *C.int) C.int {
		return C.quorate_transaction_force(client, id, log, C.uint32_t(part.Partition), map[bool]C.int{true: 1}[commit], state)
	})
}

// Undecided lists the parts of all undecided transactions, ordered by id. It needs the right to monitor.
func (c *Client) Undecided(ctx context.Context) ([]Undecided, error) {
	return aside(ctx, c, func(client *C.struct_quorate_client) (parts []Undecided, err error) {
		list := cgo.NewHandle(&parts)
		defer list.Delete()
		err = errorOf(C.quorate_transactions_undecided(client, C.quorate_undecided_fn(C.quorateAddUndecided), unsafe.Pointer(&list)))
		return parts, err
	})
}

// quorateAddUndecided is the callback of Undecided. user points to the handle of its list.
//
//export quorateAddUndecided
func quorateAddUndecided(user unsafe.Pointer, raw *C.struct_quorate_undecided) {
	parts := (*cgo.Handle)(user).Value().(*[]Undecided)
	*parts = append(*parts, Undecided{C.GoString(raw.id), C.GoString(raw.name), C.GoString(raw.log), uint32(raw.partition),
		states[C.int(raw.state)], uint64(raw.offset), uint64(raw.end), time.Duration(raw.age_ns)})
}

// Trim deletes a partition's records before an offset, for good. If the context ends first, the trim may
// still take effect.
func (c *Client) Trim(ctx context.Context, log string, partition uint32, before uint64) error {
	_, err := c.ask(ctx, "", log, func(client *C.struct_quorate_client, _, log *C.char, _ *C.int) C.int {
		return C.quorate_trim(client, log, C.uint32_t(partition), C.uint64_t(before))
	})
	return err
}

func (c *Client) ask(ctx context.Context, id, log string, call func(client *C.struct_quorate_client, id, log *C.char, state *C.int) C.int) (State, error) {
	return aside(ctx, c, func(client *C.struct_quorate_client) (State, error) {
		state := C.int(-1)
		err := withTexts(id, []Option{Set("log", log)}, func(texts []*C.char) error { return errorOf(call(client, texts[0], texts[2], &state)) })
		return states[state], err
	})
}

// aside runs a call that blocks inside the library. The call gets a client and a goroutine of its own,
// so that it delays no other call, and the context ends the wait.
func aside[T any](ctx context.Context, c *Client, call func(*C.struct_quorate_client) (T, error)) (none T, err error) {
	if err = c.call(ctx, nil, func() C.int { return C.QUORATE_OK }); err != nil {
		return none, err
	}
	// Without its name, a new search might find another cluster.
	other, err := open(ctx, append(slices.Clip(c.options), Set("cluster", c.cluster)))
	if err != nil {
		return none, err
	}
	if other.cluster != c.cluster { // the program's directory or context has changed
		other.stop(ErrClosed)
		return none, &Error{Err: ErrForeign, Reason: fmt.Sprintf(
			"this call needs a second connection, which has found the cluster %q instead of %q: pass endpoints to Connect", other.cluster, c.cluster)}
	}
	var result T
	done := make(chan error, 1)
	go func() {
		defer other.stop(ErrClosed)
		var failure error
		if err := other.call(ctx, nil, func() C.int { result, failure = call(other.handle); return C.QUORATE_OK }); err != nil {
			failure = err
		}
		done <- failure
	}()
	select {
	case err = <-done:
		return result, err
	case <-ctx.Done():
		return none, ctx.Err()
	}
}
