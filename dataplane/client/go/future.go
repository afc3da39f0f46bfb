package quorate

import (
	"context"
	"fmt"
	"sync/atomic"
)

// future is the common part of Delivery and Result. Most are never waited for, so a channel is made
// only on demand. The client's lock protects everything until isDone is set.
type future struct {
	client *Client
	done   chan struct{}
	err    error
	isDone atomic.Bool
}

var closedChannel = func() chan struct{} {
	done := make(chan struct{})
	close(done)
	return done
}()

// finish ends all waits. Call it once, under the lock.
func (f *future) finish(err error) {
	f.err = err
	f.isDone.Store(true)
	if f.done != nil {
		close(f.done)
	}
}

// channel is closed when the future is finished. A request that somebody waits for leaves at once.
func (f *future) channel() <-chan struct{} {
	if f.isDone.Load() {
		return closedChannel
	}
	f.client.lock.Lock()
	defer f.client.lock.Unlock()
	if f.isDone.Load() {
		return closedChannel
	}
	if f.done == nil {
		f.done = make(chan struct{})
		if f.client.handle != nil {
			f.client.notify()
		}
	}
	return f.done
}

// await prefers a result to the end of the context. Its error is in doubt.
func (f *future) await(ctx context.Context, doubt string) error {
	if !f.isDone.Load() {
		select {
		case <-f.channel():
		case <-ctx.Done():
		}
	}
	if f.isDone.Load() {
		return nil
	}
	return &Error{Err: ctx.Err(), Reason: fmt.Sprintf("%v: %s", ctx.Err(), doubt), inDoubt: true}
}
