package quorate

/*
#cgo noescape fetch_records
#cgo nocallback fetch_records
#include <quorate_records.h>

// With the records' own type, cgo would search them for Go pointers in each call.
static int fetch_records(uintptr_t consumer, uint8_t *ret_records, size_t max, size_t *ret_count)
{
	return quorate_consumer_fetch((void *)consumer, (void *)ret_records, max, 0, ret_count);
}
*/
import "C"

import (
	"context"
	"io"
	"iter"
	"unsafe"
)

// Consumer reads a log, each partition in order. Goroutines that share it get different records.
type Consumer struct {
	client  *Client
	handle  *C.struct_quorate_consumer
	closed  bool
	fetched []C.struct_quorate_record
	member  *member // nil without a group
}

// Position is where a consumer stands in one partition.
type Position struct {
	Partition uint32
	Next      uint64 // the offset of the next record that the application will get: resume here
	Start     uint64 // the first kept offset
	End       uint64 // one past the last committed record
	Skipped   uint64 // records that retention deleted before the consumer could read them
}

// Bookmark is where a consumer stands in one log. Store it whole, and pass it to ResumeAt.
type Bookmark struct {
	LogID     uint64 // a new log of the same name has another id
	Positions []Position
}

// Consumer opens a consumer, and fixes where it starts. By default it reads all records that the
// log has now. The options are the settings of quorate_consumer_open.
func (c *Client) Consumer(ctx context.Context, log string, options ...Option) (*Consumer, error) {
	r := &Consumer{client: c, fetched: make([]C.struct_quorate_record, 256)}
	r.fetched[0].size = C.sizeof_struct_quorate_record
	var handle *C.struct_quorate_consumer
	r.member, options = memberOf(options)
	err := c.callWithSettings(ctx, nil, log, options, func(log *C.char, settings **C.char) C.int {
		return C.quorate_consumer_open(c.handle, log, settings, &handle)
	})
	if err != nil {
		return nil, err
	}
	r.handle = handle
	err = c.call(ctx, nil, func() C.int {
		code := C.quorate_consumer_ready(handle, 0)
		if r.member == nil {
			return code
		}
		c.members[r] = struct{}{}
		// A whole share may take a lease to arrive. Only a start at the end must wait for it.
		if code == C.QUORATE_AGAIN && !r.member.startsAtEnd && C.quorate_consumer_partitions(handle) != 0 {
			return C.QUORATE_OK
		}
		return code
	})
	if err != nil {
		r.release()
		return nil, err
	}
	return r, nil
}

// Next waits for one record, and returns io.EOF at the end. The end of the context loses nothing.
func (r *Consumer) Next(ctx context.Context) (Record, error) {
	var one [1]Record
	_, err := r.Read(ctx, one[:])
	return one[0], err
}

// Records yields what Next returns, up to the end or the first error, which is never io.EOF. It takes
// one record at a time, so a loop that stops early loses none, and a member marks a record only when
// the loop continues.
func (r *Consumer) Records(ctx context.Context) iter.Seq2[Record, error] {
	return func(yield func(Record, error) bool) {
		for {
			record, err := r.Next(ctx)
			if err == io.EOF || !yield(record, err) || err != nil {
				return
			}
		}
	}
}

// Read waits for one record, and adds those that have arrived with it, as far as they fit. It
// returns their number, or 0 and an error: io.EOF at the end.
func (r *Consumer) Read(ctx context.Context, records []Record) (int, error) {
	if len(records) == 0 {
		return 0, nil
	}
	if r.member != nil {
		return r.readAsMember(ctx, records)
	}
	return r.fetch(ctx, records, nil)
}

// fetch calls each, unless it is nil, under the client's lock with every record or notice.
func (r *Consumer) fetch(ctx context.Context, records []Record, each func(*C.struct_quorate_record)) (int, error) {
	fetched := r.fetched[:min(len(records), len(r.fetched))]
	var count C.size_t
	err := r.client.call(ctx, &r.closed, func() C.int {
		r.markTakenLocked()
		code := C.fetch_records(number(unsafe.Pointer(r.handle)), (*C.uint8_t)(unsafe.Pointer(&fetched[0])), C.size_t(len(fetched)), &count)
		for i := range fetched[:count] {
			records[i] = recordOf(&fetched[i])
			if each != nil {
				each(&fetched[i])
			}
			fetched[i] = C.struct_quorate_record{size: C.sizeof_struct_quorate_record} // keep no pointer that C frees
		}
		return code
	})
	if err == nil && count == 0 {
		err = io.EOF
	}
	return int(count), err
}

// Positions lists the partitions in ascending order, even after an error has ended the consumer.
func (r *Consumer) Positions() (positions []Position, err error) {
	err = r.client.call(context.Background(), &r.closed, func() C.int {
		raw := C.struct_quorate_position{size: C.sizeof_struct_quorate_position}
		for i := C.size_t(0); i < C.quorate_consumer_partitions(r.handle); i++ {
			if code := C.quorate_consumer_position(r.handle, i, &raw); code != C.QUORATE_OK {
				return code
			}
			if raw.error == C.QUORATE_NOT_FOUND { // another member of the group holds it
				continue
			}
			positions = append(positions,
				Position{uint32(raw.partition), uint64(raw.next), uint64(raw.start), uint64(raw.end), uint64(raw.skipped)})
		}
		return C.QUORATE_OK
	})
	return positions, err
}

// Bookmark returns the Positions together with the id of their log.
func (r *Consumer) Bookmark() (bookmark Bookmark, err error) {
	err = r.client.now(&r.closed, func() { bookmark.LogID = uint64(C.quorate_consumer_log_id(r.handle)) })
	if err == nil {
		bookmark.Positions, err = r.Positions()
	}
	return bookmark, err
}

// Close ends the consumer: a goroutine that waits for a record gets ErrClosed. It blocks only for a
// member of a group, which first tries to Leave for five seconds.
func (r *Consumer) Close() {
	if r.member == nil {
		r.release()
		return
	}
	ctx, cancel := context.WithTimeout(context.Background(), leavePatience)
	defer cancel()
	_ = r.Leave(ctx) // after a failure, the group repeats the uncommitted records
}

func (r *Consumer) release() {
	_ = r.client.now(&r.closed, func() { // it fails only if already closed
		C.quorate_consumer_close(r.handle)
		r.closed = true
		delete(r.client.members, r)
		r.client.wakeCallers()
	})
}
