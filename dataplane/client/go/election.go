package quorate

// #include <quorate_elections.h>
import "C"

import (
	"context"
	"time"
)

const resignLimit = time.Second // then the lease expires by itself

// Election is a candidate or an observer of a log's election. The client's goroutine renews the lease.
type Election struct {
	client *Client
	handle *C.struct_quorate_election
	closed bool
	epoch  C.uint64_t // of the latest win
}

// Holder has won an election. Its Epoch is 0 if nobody holds the lease.
type Holder struct {
	Name  string
	Epoch uint64
	Lease time.Duration
}

// Election joins the election of a log with one partition. The options are Lease, and the settings
// of quorate_election_open.
func (c *Client) Election(ctx context.Context, log string, options ...Option) (*Election, error) {
	e := &Election{client: c}
	var handle *C.struct_quorate_election
	err := c.callWithSettings(ctx, &c.closing, log, options, func(log *C.char, settings **C.char) C.int {
		code := C.quorate_election_open(c.handle, log, settings, &handle)
		if code == C.QUORATE_OK {
			e.handle, c.elections[e] = handle, struct{}{}
		}
		return code
	})
	if err != nil {
		return nil, err
	}
	return e, nil
}

// Campaign waits until this candidate holds the lease. Any error ends the campaign, but takes no
// lease away that the candidate held before the call.
func (e *Election) Campaign(ctx context.Context) (Fence, error) {
	var epoch, end C.uint64_t
	var code C.int
	err := e.client.call(ctx, &e.closed, func() C.int {
		if code = C.quorate_election_campaign(e.handle, 0, &epoch, &end); code == C.QUORATE_OK {
			e.epoch = epoch
		}
		return code
	})
	if code == C.QUORATE_AGAIN { // or the client's goroutine would win a lease that nobody uses
		e.client.try(&e.closed, e.resign)
	}
	return Fence{uint64(epoch), uint64(end)}, err
}

// Left is how long this candidate still holds the lease; 0 if it does not.
func (e *Election) Left() (left time.Duration) {
	e.client.now(&e.closed, func() { left = time.Duration(C.quorate_election_left_ns(e.handle)) })
	return left
}

// WhileElected returns a context that ends with this candidate's present lease, or at once without one.
func (e *Election) WhileElected(parent context.Context) (context.Context, context.CancelFunc) {
	ctx, cancel := context.WithCancel(parent)
	var epoch C.uint64_t
	e.client.now(&e.closed, func() { epoch = e.epoch })
	if e.Left() == 0 {
		cancel()
	}
	go func() {
		defer cancel()
		e.client.call(ctx, &e.closed, func() C.int {
			if e.epoch != epoch { // the candidate has lost and won again before this goroutine ran
				return C.QUORATE_OK
			}
			return C.quorate_election_await_loss(e.handle, 0)
		})
	}()
	return ctx, cancel
}

func (e *Election) resign() C.int { return C.quorate_election_resign(e.handle, 0) }

// Resign gives up the lease or the campaign at once, and waits until another candidate can win.
// Stop your work first.
func (e *Election) Resign(ctx context.Context) error {
	e.client.try(&e.closed, e.resign) // even if the context has ended
	return e.client.call(ctx, &e.closed, e.resign)
}

// Observe returns the present holder at its first call. Each later call waits for a change.
func (e *Election) Observe(ctx context.Context) (holder Holder, err error) {
	err = e.client.call(ctx, &e.closed, func() C.int {
		raw := C.struct_quorate_holder{size: C.sizeof_struct_quorate_holder}
		code := C.quorate_election_observe(e.handle, 0, &raw)
		holder = Holder{C.GoString(raw.name), uint64(raw.epoch), time.Duration(raw.lease_ms) * time.Millisecond}
		return code
	})
	return holder, err
}

// Close resigns, and waits at most a second for the cluster.
func (e *Election) Close() {
	ctx, cancel := context.WithTimeout(context.Background(), resignLimit)
	defer cancel()
	e.Resign(ctx)
	e.client.now(&e.closed, func() {
		C.quorate_election_close(e.handle)
		e.closed = true
		delete(e.client.elections, e)
		e.client.wakeCallers()
	})
}
