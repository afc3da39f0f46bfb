package quorate

// #include <stdlib.h>
import "C"

import (
	"fmt"
	"math"
	"strings"
	"time"
	"unsafe"
)

// Option is a named setting of the library. Producer and Consumer refuse two with the same name.
type Option struct {
	name, value string
	err         error
	also        []string // the name and the value of a second setting
	onNotice    func(Notice)
}

// Set is any setting of quorate_config_set, quorate_writer_open, quorate_consumer_open,
// quorate_transactor_open, quorate_election_open or quorate_machine_open.
func Set(name string, value any) Option {
	if on, isBool := value.(bool); isBool {
		value = map[bool]string{true: "yes", false: "no"}[on]
	}
	return Option{name: name, value: fmt.Sprint(value)}
}

// Timeout limits how long the cluster may fail to serve any operation of a client.
func Timeout(limit time.Duration) Option {
	if limit < time.Millisecond {
		return Option{err: invalid("the timeout is %v: use at least 1ms", limit)}
	}
	return Set("timeout_ms", limit.Milliseconds())
}

// Follow makes a consumer wait for new records instead of stopping at the present end.
func Follow() Option { return Set("follow", true) }

// Uncommitted makes a consumer return the records of undecided and aborted transactions too.
func Uncommitted() Option { return Set("isolation", "uncommitted") }

// From starts a consumer at this offset in each of its partitions.
func From(offset uint64) Option { return Set("from", offset) }

// FromEnd starts a consumer after the records that the log has now.
func FromEnd() Option { return Set("from", "end") }

// Last starts a consumer at the newest records of its partitions together.
func Last(count uint64) Option { return Set("last", count) }

// Since starts a consumer at the first record that the cluster appended at or after this time.
func Since(start time.Time) Option {
	ns, err := nanoseconds(start)
	return Option{name: "since_ns", value: fmt.Sprint(ns), err: err}
}

// Partitions limits a consumer to these partitions.
func Partitions(numbers ...uint32) Option {
	if len(numbers) == 0 {
		return Option{err: invalid("Partitions is empty: name at least one, or omit it")}
	}
	return Set("partitions", strings.ReplaceAll(strings.Trim(fmt.Sprint(numbers), "[]"), " ", ","))
}

// Resume starts each of these partitions at the Next of its position, in whichever log has the
// name now. Prefer ResumeAt.
func Resume(positions []Position) Option {
	pairs := make([]string, len(positions))
	for i, position := range positions {
		pairs[i] = fmt.Sprintf("%d:%d", position.Partition, position.Next)
	}
	return Set("offsets", strings.Join(pairs, ","))
}

// ResumeAt is Resume for the bookmark's log alone. If the name belongs to another log by now, the
// consumer fails with ErrUnknownGroup.
func ResumeAt(bookmark Bookmark) Option {
	option := Resume(bookmark.Positions)
	if bookmark.LogID != 0 {
		option.also = []string{"log_id", fmt.Sprint(bookmark.LogID)}
	}
	return option
}

// Program names a state machine's program, which must be the same in all candidates. The default
// is the name of the state's type.
func Program(name string) Option { return Set("program", name) }

// Versions gives the lowest and the highest version of its code that a state machine supports.
func Versions(lowest, highest uint32) Option {
	return Set("versions", fmt.Sprintf("%d-%d", lowest, highest))
}

func invalid(format string, arguments ...any) error {
	return &Error{Err: ErrConfig, Reason: fmt.Sprintf(format, arguments...)}
}

// nanoseconds counts from 1970, and is 0 for the zero time.
func nanoseconds(t time.Time) (uint64, error) {
	if t.IsZero() {
		return 0, nil
	}
	if t.Unix() < 0 || t.After(time.Unix(0, math.MaxInt64)) {
		return 0, invalid("invalid time %v: use one from 1970 to 2262", t)
	}
	return uint64(t.UnixNano()), nil
}

// withTexts passes `first`, then each name and value, then NULL to `use`, as C strings.
func withTexts(first string, options []Option, use func(texts []*C.char) error) error {
	words := []string{first}
	for _, option := range options {
		if option.err != nil {
			return option.err
		}
		words = append(append(words, option.name, option.value), option.also...)
	}
	texts := make([]*C.char, len(words)+1)
	for i, word := range words {
		if strings.Contains(word, "\x00") {
			return invalid("a name or a setting contains a NUL character: remove it")
		}
		texts[i] = C.CString(word)
		defer C.free(unsafe.Pointer(texts[i]))
	}
	return use(texts)
}
