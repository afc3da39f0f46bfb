package quorate

// #include <quorate_groups.h>
import "C"

import (
	"context"
	"errors"
	"time"
)

const leavePatience = 5 * time.Second // of Close

// NoticeKind says what has become of a member's partition.
type NoticeKind string

const (
	Gained  NoticeKind = "gained"  // the member reads it from Offset
	Revoked NoticeKind = "revoked" // the member hands it over after the callback: mark what is processed
	Lost    NoticeKind = "lost"    // it is gone without a handover
)

var noticeKinds = map[C.uint32_t]NoticeKind{
	C.QUORATE_NOTICE_GAINED: Gained, C.QUORATE_NOTICE_REVOKED: Revoked, C.QUORATE_NOTICE_LOST: Lost,
}

// Notice is a change of a member's partitions.
type Notice struct {
	Kind      NoticeKind
	Partition uint32
	Offset    uint64
}

// Group makes a consumer a member of this group. The members share the log's partitions, and resume
// at the group's committed offsets. Each Next or Read marks the records of the earlier calls as
// processed, and the consumer commits its marks in the background.
func Group(name string) Option {
	if name == "" {
		return Option{err: invalid("Group is empty: give a name such as \"billing\"")}
	}
	return Set("group", name)
}

// ExplicitCommits leaves marking to Mark. Goroutines that share a member need it.
func ExplicitCommits() Option { return Set("commit", "explicit") }

// Lease is how long the process of a member, a holder or an elected instance may be silent before it is replaced.
func Lease(limit time.Duration) Option { return Set("lease_ms", limit.Milliseconds()) }

// OnNotice reports a member's changing partitions. Next and Read run the callback, which may call
// Mark and Commit.
func OnNotice(callback func(Notice)) Option {
	option := Set("notices", callback != nil)
	option.onNotice = callback
	return option
}

type member struct {
	automatic   bool
	startsAtEnd bool
	onNotice    func(Notice)
	taken       []mark // for the returned records that have none yet
}

type mark struct {
	partition C.uint32_t
	next      C.uint64_t
}

// memberOf returns nil without a group. The library gets commit=explicit, because it would mark the
// last records when the member leaves, and a deferred Close also runs after a failure.
func memberOf(options []Option) (*member, []Option) {
	m := &member{automatic: true}
	var kept []Option
	hasGroup := false
	for _, option := range options {
		hasGroup = hasGroup || option.name == "group" && option.value != ""
		m.startsAtEnd = m.startsAtEnd || option.name == "from" && option.value == "end"
		if option.onNotice != nil {
			m.onNotice = option.onNotice
		}
		if option.name == "commit" && (option.value == "auto" || option.value == "explicit") {
			m.automatic = option.value == "auto"
		} else {
			kept = append(kept, option)
		}
	}
	if !hasGroup {
		return nil, options
	}
	return m, append(kept, ExplicitCommits())
}

func (r *Consumer) readAsMember(ctx context.Context, records []Record) (int, error) {
	if ctx.Err() != nil {
		r.markTaken() // fetch will not, but the application has come back
	}
	for {
		var notices []Notice
		count, err := r.fetch(ctx, records, func(raw *C.struct_quorate_record) {
			if kind, isNotice := noticeKinds[raw.flags]; isNotice {
				notices = append(notices, Notice{kind, uint32(raw.partition), uint64(raw.offset)})
			} else if r.member.automatic {
				taken := r.member.taken
				if len(taken) != 0 && taken[len(taken)-1].partition == raw.partition {
					taken = taken[:len(taken)-1]
				}
				r.member.taken = append(taken, mark{raw.partition, raw.offset + raw.count})
			}
		})
		if notices == nil {
			return count, err
		}
		for i, notice := range notices {
			records[i] = Record{}
			if r.member.onNotice != nil {
				r.member.onNotice(notice)
			}
		}
	}
}

func (r *Consumer) markTaken() {
	_ = r.client.now(&r.closed, r.markTakenLocked) // after an error, the caller's next step fails too
}

func (r *Consumer) markTakenLocked() {
	if r.member == nil {
		return
	}
	for _, taken := range r.member.taken {
		C.quorate_consumer_mark(r.handle, taken.partition, taken.next) // Commit and a notice report a lost partition
	}
	r.member.taken = r.member.taken[:0]
}

// Mark marks this record, and all before it in its partition, for the next commit. It does not block.
// It fails with ErrFenced if the member no longer holds the partition.
func (r *Consumer) Mark(record Record) error {
	next := record.Offset + 1
	if record.OpaqueCount != 0 {
		next = record.Offset + record.OpaqueCount
	}
	return r.client.call(context.Background(), &r.closed, func() C.int {
		return C.quorate_consumer_mark(r.handle, C.uint32_t(record.Partition), C.uint64_t(next))
	})
}

// Commit waits until the marks are durable. Without ExplicitCommits, it first marks every record that
// the consumer has returned. ErrFenced means that the member has lost a partition with uncommitted
// records since the last call; the member remains usable.
func (r *Consumer) Commit(ctx context.Context) error {
	r.markTaken()
	return r.client.call(ctx, &r.closed, func() C.int { return C.quorate_consumer_commit(r.handle, 0) })
}

// Leave commits the marks and leaves the group, so that the other members take over at once. It marks
// nothing: call Commit first if the last records are processed. The consumer is closed in any case.
func (r *Consumer) Leave(ctx context.Context) error {
	defer r.release()
	err := r.client.call(ctx, &r.closed, func() C.int { return C.quorate_consumer_leave(r.handle, 0) })
	if errors.Is(err, ErrFenced) || errors.Is(err, ErrClosed) { // the next member has those records
		return nil
	}
	return err
}
