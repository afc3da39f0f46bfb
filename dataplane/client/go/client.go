// Package quorate appends to and reads from the logs of a Quorate cluster, through libquorate.
//
// Any goroutine may call any method. No call waits inside the library: a caller tries with timeout
// 0 under the client's lock, and sleeps until the client's goroutine has polled. So a context ends
// any wait, and the runtime's signals interrupt nothing.
package quorate

/*
#cgo pkg-config: quorate
#include <quorate.h>

#if QUORATE_VERSION_NUMBER < 6000
#error "this package needs libquorate-dev 0.6.0 or later"
#endif

#include <quorate_background.h>
*/
import "C"

import (
	"context"
	"fmt"
	"runtime"
	"sync"
)

// Client is a connection to a cluster. It has a goroutine and an OS thread until Close.
type Client struct {
	stopped chan struct{} // closed when the goroutine has freed everything
	cluster string
	options []Option // of Connect

	lock        sync.Mutex // for the rest, for producers and consumers, and for the library
	handle      *C.struct_quorate_client
	unanswered  int           // an attempt that has queued a command sets this to the number of those before it
	polled      chan struct{} // closed after the next poll; nil if no caller waits
	producers   map[*Producer]struct{}
	members     map[*Consumer]struct{} // of groups
	transactors map[*Transactor]struct{}
	elections   map[*Election]struct{}
	machines    map[*Machine]struct{}
	closing     bool  // no more producers open
	err         error // why the goroutine stops
}

// Version is that of the library that the program runs with, such as "1.2.3".
func Version() string { return C.GoString(C.quorate_version_string()) }

// Connect tries the endpoints, "host:port,host:port", until one describes the named cluster. If
// both are empty, it finds the cluster as the quorate command does. The context limits only this call.
func Connect(ctx context.Context, endpoints, cluster string, options ...Option) (*Client, error) {
	return open(ctx, append([]Option{Set("endpoints", endpoints), Set("cluster", cluster)}, options...))
}

func open(ctx context.Context, options []Option) (*Client, error) {
	c := &Client{stopped: make(chan struct{}), options: options, elections: map[*Election]struct{}{}, machines: map[*Machine]struct{}{},
		producers: map[*Producer]struct{}{}, members: map[*Consumer]struct{}{}, transactors: map[*Transactor]struct{}{}}
	go c.run(options)
	if err := c.call(ctx, nil, func() C.int { return C.quorate_connect_wait(c.handle, 0) }); err != nil {
		c.stop(ErrClosed)
		return nil, err
	}
	return c, nil
}

// Offsets returns the Start and End that each partition of a log has now.
func (c *Client) Offsets(ctx context.Context, log string) ([]Position, error) {
	consumer, err := c.Consumer(ctx, log, FromEnd())
	if err != nil {
		return nil, err
	}
	defer consumer.Close()
	return consumer.Positions()
}

// Close closes the machines, the transactors and the producers, lets the members of groups Leave,
// resigns from elections, and then closes everything else. It returns the first error of those steps.
// The client is closed in any case.
func (c *Client) Close(ctx context.Context) (err error) {
	var steps []func(context.Context) error
	c.lock.Lock()
	c.closing = true
	for m := range c.machines {
		steps = append(steps, m.Close)
	}
	for t := range c.transactors {
		steps = append(steps, func(ctx context.Context) error { t.Close(ctx); return nil })
	}
	for p := range c.producers {
		p.closing = true
		steps = append(steps, p.Close)
	}
	for r := range c.members {
		steps = append(steps, r.Leave)
	}
	for e := range c.elections {
		steps = append(steps, func(context.Context) error { e.Close(); return nil })
	}
	c.lock.Unlock()
	for _, step := range steps {
		if failure := step(ctx); err == nil {
			err = failure
		}
	}
	c.stop(ErrClosed)
	<-c.stopped
	return err
}

// call runs attempt under the lock, and again after each poll as long as it returns AGAIN. It fails
// once *closed is true; closed may be nil.
func (c *Client) call(ctx context.Context, closed *bool, attempt func() C.int) error {
	for ctx.Err() == nil {
		polled, err := c.try(closed, attempt)
		if polled == nil {
			return err
		}
		select {
		case <-polled:
		case <-ctx.Done():
		}
	}
	return ctx.Err()
}

// callWithSettings is call for an attempt that takes a log's name and settings, as quorate_writer_open does.
func (c *Client) callWithSettings(ctx context.Context, closed *bool, log string, options []Option, attempt func(log *C.char, settings **C.char) C.int) error {
	return withTexts(log, options, func(texts []*C.char) error {
		return c.call(ctx, closed, func() C.int { return attempt(texts[0], &texts[1]) })
	})
}

// now runs a step under the lock. It fails only if the client has stopped, or if *closed is true.
func (c *Client) now(closed *bool, step func()) error {
	return c.call(context.Background(), closed, func() C.int { step(); return C.QUORATE_OK })
}

// try returns either a channel to wait for, or the result.
func (c *Client) try(closed *bool, attempt func() C.int) (<-chan struct{}, error) {
	c.lock.Lock()
	defer c.lock.Unlock()
	if c.err != nil {
		return nil, c.err
	}
	if closed != nil && *closed {
		return nil, ErrClosed
	}
	if c.handle != nil {
		runtime.LockOSThread()
		defer runtime.UnlockOSThread()
		defer c.notify()
		if code := attempt(); code != C.QUORATE_AGAIN {
			return nil, errorOf(code)
		}
	}
	if c.polled == nil {
		c.polled = make(chan struct{})
	}
	return c.polled, nil
}

// notify wakes the goroutine if a call has left something to do before its sleep ends.
func (c *Client) notify() {
	C.quorate_background_notify(c.handle, C.uint64_t(c.unanswered))
	c.unanswered = 0
}

// wake makes the goroutine poll soon. Call it under the lock.
func (c *Client) wake() {
	if c.handle != nil {
		C.quorate_background_wake(c.handle)
	}
}

func (c *Client) wakeCallers() {
	if c.polled != nil {
		close(c.polled)
		c.polled = nil
	}
}

func (c *Client) stop(err error) {
	c.lock.Lock()
	defer c.lock.Unlock()
	if c.err == nil {
		c.err = err
	}
	c.wake()
	c.wakeCallers()
}

// run is the client's goroutine. It connects too, because nothing can interrupt a name's lookup.
func (c *Client) run(options []Option) {
	defer close(c.stopped)
	runtime.LockOSThread()
	defer runtime.UnlockOSThread()
	handle, err := connect(options)
	if err != nil {
		c.stop(err)
		return
	}
	c.lock.Lock()
	defer c.lock.Unlock()
	c.handle, c.cluster = handle, C.GoString(C.quorate_cluster_name(handle))
	for c.err == nil {
		timeoutMs := c.poll()
		c.lock.Unlock()
		C.quorate_background_sleep(handle, timeoutMs)
		c.lock.Lock()
	}
	for p := range c.producers { // only after an error of poll
		p.release(c.err)
	}
	C.quorate_close(handle)
	c.handle = nil
}

// poll returns how many milliseconds the goroutine may sleep; -1: no limit.
func (c *Client) poll() C.int {
	defer c.wakeCallers()
	if c.err = errorOf(C.quorate_poll(c.handle, 0)); c.err != nil {
		return 0
	}
	for p := range c.producers {
		p.collect()
	}
	return C.quorate_background_plan(c.handle)
}

func connect(options []Option) (handle *C.struct_quorate_client, err error) {
	var config *C.struct_quorate_config
	if err := errorOf(C.quorate_config_create(&config)); err != nil {
		return nil, err
	}
	defer C.quorate_config_destroy(config)
	err = withTexts("", options, func(texts []*C.char) error {
		for i := 1; texts[i] != nil; i += 2 {
			if err := errorOf(C.quorate_config_set(config, texts[i], texts[i+1])); err != nil {
				return fmt.Errorf("setting %q: %w", options[i/2].name, err)
			}
		}
		return errorOf(C.quorate_connect_async(config, &handle))
	})
	return handle, err
}
