package quorate

/*
#cgo noescape send_record
#cgo nocallback send_record
#include <quorate_background.h>
#include <quorate_records.h>
#include <stdlib.h>

// A record without its value and key. cgo would search a struct with pointers in each call.
struct send {
	uintptr_t client, writer, headers;
	size_t value_bytes, key_bytes, header_count;
	uint64_t timestamp_ns;
	uint32_t flags, partition;
};

static int send_record(struct send send, const uint8_t *value, const uint8_t *key)
{
	struct quorate_writer *writer = (struct quorate_writer *)send.writer;
	uint64_t unanswered = quorate_writer_pending(writer);
	int error = quorate_writer_send(writer, QUORATE_RECORD(
		.value = value, .value_bytes = send.value_bytes, .key = key, .key_bytes = send.key_bytes,
		.headers = (const struct quorate_header *)send.headers, .header_count = send.header_count,
		.timestamp_ns = send.timestamp_ns, .flags = send.flags, .partition = send.partition), 0, NULL);

	quorate_background_notify((struct quorate_client *)send.client, unanswered);
	return error;
}
*/
import "C"

import (
	"context"
	"fmt"
	"slices"
	"sync/atomic"
	"unsafe"
)

// Producer writes to all partitions of a log. Records with the same key keep their order.
type Producer struct {
	client     *Client
	log        string
	partitions atomic.Uint32
	handle     *C.struct_quorate_writer
	closing    bool // it takes no more records
	closed     bool
	failure    error       // of a record since Resume; one in doubt, if there is any
	pending    []*Delivery // by sequence, from the oldest record without a result; nil: it has one
	first      C.uint64_t  // the sequence of pending[0]
	spares     []Delivery  // allocated together
	results    []C.struct_quorate_result
}

// Stored is the place of a record that is durable on a quorum.
type Stored struct {
	Partition uint32
	Offset    uint64
}

// Delivery is the future result of one record.
type Delivery struct {
	future
	stored Stored
}

// Done is closed when the record has its result.
func (d *Delivery) Done() <-chan struct{} { return d.channel() }

// Wait returns the result. The end of the context does not withdraw the record.
func (d *Delivery) Wait(ctx context.Context) (Stored, error) {
	if err := d.await(ctx, "the record has no result yet, and may still reach the log"); err != nil {
		return Stored{}, err
	}
	return d.stored, d.err
}

// Producer opens a producer. The options are the settings of quorate_writer_open, except "results".
func (c *Client) Producer(ctx context.Context, log string, options ...Option) (*Producer, error) {
	p := &Producer{client: c, log: log}
	p.results = make([]C.struct_quorate_result, 1024)
	p.results[0].size = C.sizeof_struct_quorate_result
	options = append(slices.Clip(options), Set("results", "all"))
	err := c.callWithSettings(ctx, &c.closing, log, options, func(log *C.char, settings **C.char) C.int {
		var handle *C.struct_quorate_writer
		code := C.quorate_writer_open(c.handle, log, settings, &handle)
		if code == C.QUORATE_OK {
			p.handle, c.producers[p] = handle, struct{}{}
		}
		return code
	})
	if err != nil {
		return nil, err
	}
	if err = p.countPartitions(ctx); err != nil {
		_ = p.Close(ctx) // it has no records
		return nil, err
	}
	return p, nil
}

// Partitions is how many partitions the producer uses. That follows a growing log, unless the
// producer has used a fence or an expected offset.
func (p *Producer) Partitions() uint32 {
	_ = p.countPartitions(context.Background()) // a closed or failed producer keeps its last count
	return p.partitions.Load()
}

func (p *Producer) countPartitions(ctx context.Context) error {
	return p.client.call(ctx, &p.closed, func() C.int {
		var count C.uint32_t
		code := C.quorate_writer_partitions(p.handle, 0, &count)
		if code == C.QUORATE_OK {
			p.partitions.Store(uint32(count))
		}
		return code
	})
}

// Send copies a record into the buffer, waiting only if that is full. Its partition is that of its
// key; records without a key take turns. After an error, the producer has not taken the record.
func (p *Producer) Send(ctx context.Context, record Record) (*Delivery, error) {
	return p.send(ctx, &record, 0, 0)
}

// SendTo is Send with a partition of the caller's choice.
func (p *Producer) SendTo(ctx context.Context, partition uint32, record Record) (*Delivery, error) {
	return p.send(ctx, &record, C.QUORATE_RECORD_PARTITION, partition)
}

// Append sends one record, and waits until it is durable.
func (p *Producer) Append(ctx context.Context, record Record) (Stored, error) {
	delivery, err := p.Send(ctx, record)
	if err != nil {
		return Stored{}, err
	}
	return delivery.Wait(ctx)
}

// Flush waits until every record sent so far has its result. It fails if a record has failed since
// Resume.
func (p *Producer) Flush(ctx context.Context) error {
	var earlier []*Delivery // quorate_writer_flush never finishes while other goroutines send
	err := p.client.call(ctx, &p.closed, func() C.int {
		earlier = slices.Clone(p.pending)
		return C.QUORATE_OK
	})
	if err != nil {
		return err
	}
	for _, delivery := range slices.Backward(earlier) { // so that few of them need a wait
		if delivery != nil && delivery.await(ctx, "") != nil {
			return ctx.Err()
		}
	}
	p.client.lock.Lock()
	defer p.client.lock.Unlock()
	return p.failure
}

// Resume accepts the failures so far, and lets failed partitions take records again.
func (p *Producer) Resume() error {
	return p.client.now(&p.closing, func() {
		C.quorate_writer_resume(p.handle)
		p.failure = nil
	})
}

// Close flushes, and closes in any case. It fails if a record has failed, or if the end of the
// context makes it abandon one. Later calls return the same result.
func (p *Producer) Close(ctx context.Context) error {
	c := p.client
	c.lock.Lock()
	p.closing = true
	c.lock.Unlock()
	err := p.Flush(ctx)
	c.lock.Lock()
	defer c.lock.Unlock()
	p.release(err)
	return p.failure
}

func (p *Producer) send(ctx context.Context, record *Record, flags C.uint32_t, partition uint32) (*Delivery, error) {
	ns, err := nanoseconds(record.Timestamp)
	if err != nil {
		return nil, err
	}
	raw := C.struct_send{value_bytes: C.size_t(len(record.Value)), key_bytes: C.size_t(len(record.Key)),
		timestamp_ns: C.uint64_t(ns), flags: flags, partition: C.uint32_t(partition)}
	if len(record.Headers) != 0 {
		headers := copyHeaders(record.Headers)
		defer C.free(unsafe.Pointer(headers))
		raw.headers, raw.header_count = number(unsafe.Pointer(headers)), C.size_t(len(record.Headers))
	}
	var delivery *Delivery
	attempt := func() C.int {
		raw.client, raw.writer = number(unsafe.Pointer(p.client.handle)), number(unsafe.Pointer(p.handle))
		code := C.send_record(raw, address(record.Value), address(record.Key))
		if code == C.QUORATE_OK {
			delivery = p.track()
		}
		return code
	}
	c := p.client
	if err := ctx.Err(); err != nil {
		return nil, err
	}
	c.lock.Lock()
	if c.err == nil && !p.closing {
		attempt() // Only a wait or an error needs the slower call below.
	}
	c.lock.Unlock()
	if delivery == nil {
		err = c.call(ctx, &p.closing, attempt)
	}
	return delivery, err
}

// track adds a delivery for the record that the writer has just taken, under the lock.
func (p *Producer) track() *Delivery {
	if len(p.spares) == 0 {
		p.spares = make([]Delivery, 32)
	}
	delivery := &p.spares[0]
	delivery.client = p.client
	p.spares, p.pending = p.spares[1:], append(p.pending, delivery)
	return delivery
}

// collect passes the waiting results to their deliveries, under the lock.
func (p *Producer) collect() {
	var count C.size_t
	for len(p.pending) != 0 &&
		C.quorate_writer_results(p.handle, &p.results[0], C.size_t(len(p.results)), 0, &count) == C.QUORATE_OK && count != 0 {
		for _, result := range p.results[:count] {
			delivery := p.pending[result.sequence-p.first]
			p.pending[result.sequence-p.first] = nil
			var err error
			if result.error == C.QUORATE_OK {
				delivery.stored = Stored{uint32(result.partition), uint64(result.offset)}
			} else {
				err = &Error{Err: Code(result.error), Reason: C.GoString(C.quorate_reason()), End: uint64(result.offset), inDoubt: result.in_doubt != 0}
				if p.failure == nil || result.in_doubt != 0 {
					p.failure = err
				}
			}
			delivery.finish(err)
		}
		for len(p.pending) != 0 && p.pending[0] == nil {
			p.pending, p.first = p.pending[1:], p.first+1
		}
	}
}

// release frees the writer, under the lock. It abandons pending records because of cause.
func (p *Producer) release(cause error) {
	if p.closed {
		return
	}
	C.quorate_writer_close(p.handle)
	p.pending = slices.DeleteFunc(p.pending, func(delivery *Delivery) bool { return delivery == nil })
	if len(p.pending) != 0 {
		p.failure = &Error{Err: cause, inDoubt: true, Reason: fmt.Sprintf(
			"the producer of log %q closed before %d records had a result (%v): read the log to see whether it has them",
			p.log, len(p.pending), cause)}
	}
	for _, delivery := range p.pending {
		delivery.finish(p.failure)
	}
	p.closing, p.closed, p.pending = true, true, nil
	delete(p.client.producers, p)
	p.client.wake()
}
