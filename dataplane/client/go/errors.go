package quorate

// #include <quorate.h>
import "C"

import "errors"

// Code is an error number of the library. Compare errors with these by errors.Is.
type Code int

// The codes that reach applications; <quorate.h> explains each.
const (
	ErrBusy         = Code(C.QUORATE_BUSY)
	ErrNoQuorum     = Code(C.QUORATE_NO_QUORUM)
	ErrTimedOut     = Code(C.QUORATE_TIMED_OUT)
	ErrMalformed    = Code(C.QUORATE_MALFORMED)
	ErrChecksum     = Code(C.QUORATE_CHECKSUM)
	ErrWrongVersion = Code(C.QUORATE_WRONG_VERSION)
	ErrForeign      = Code(C.QUORATE_FOREIGN)
	ErrUnknownGroup = Code(C.QUORATE_UNKNOWN_GROUP)
	ErrStale        = Code(C.QUORATE_STALE)
	ErrExpired      = Code(C.QUORATE_EXPIRED)
	ErrDenied       = Code(C.QUORATE_DENIED)
	ErrTooLarge     = Code(C.QUORATE_TOO_LARGE)
	ErrOutOfRange   = Code(C.QUORATE_OUT_OF_RANGE)
	ErrConfig       = Code(C.QUORATE_CONFIG)
	ErrLocked       = Code(C.QUORATE_LOCKED)
	ErrNotFound     = Code(C.QUORATE_NOT_FOUND)
	ErrUnsupported  = Code(C.QUORATE_UNSUPPORTED)
	ErrNoSpace      = Code(C.QUORATE_NO_SPACE)
	ErrNoMemory     = Code(C.QUORATE_NO_MEMORY)
	ErrIO           = Code(C.QUORATE_IO)
	ErrCorrupt      = Code(C.QUORATE_CORRUPT)
	ErrPoisoned     = Code(C.QUORATE_POISONED)
	ErrConflict     = Code(C.QUORATE_CONFLICT)
	ErrFenced       = Code(C.QUORATE_FENCED)
	ErrAborted      = Code(C.QUORATE_ABORTED)
	ErrRefused      = Code(C.QUORATE_REFUSED) // by a state machine; the error's Reason is the program's
	// ErrInDoubt also matches the error of a record that failed, but may be in the log.
	ErrInDoubt = Code(C.QUORATE_IN_DOUBT)
)

func (c Code) Error() string { return C.GoString(C.quorate_strerror(C.int(c))) }

// ErrClosed means that the object or its client is closed.
var ErrClosed = errors.New("quorate: this object or its client is closed: open a new one")

// Error is a failure, with its cause and the next step.
type Error struct {
	Err     error // a Code, or the error that ended a wait for records, such as a context's
	Reason  string
	End     uint64 // of the partition, if a delivery or a flush reports ErrConflict
	ID      string // of a transaction in doubt, for Client.Outcome
	inDoubt bool
}

func (e *Error) Error() string        { return "quorate: " + e.Reason }
func (e *Error) Unwrap() error        { return e.Err }
func (e *Error) Is(target error) bool { return e.inDoubt && target == ErrInDoubt }

// errorOf must run on the OS thread that received the code, because each has its own reason.
func errorOf(code C.int) error {
	if code == C.QUORATE_OK {
		return nil
	}
	return &Error{Err: Code(code), Reason: C.GoString(C.quorate_reason())}
}
