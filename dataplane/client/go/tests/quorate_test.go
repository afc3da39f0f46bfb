// These tests need the cluster that tests/system/bindings.py starts and names in the environment.
// They have their own folder, because `go mod tidy` follows the imports of a package's tests, and
// would fail in a program that imports the package by its earlier path, "quorate".
package quorate_test

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"reflect"
	"runtime"
	"strconv"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"quorate.invalid/quorate.git/dataplane/client/go"
)

var (
	ctx       = context.Background()
	endpoints = os.Getenv("QUORATE_TEST_ENDPOINTS")
	cluster   = os.Getenv("QUORATE_TEST_CLUSTER")
)

func must[T any](value T, err error) T {
	if err != nil {
		panic(err)
	}
	return value
}

func second[T any](_ T, err error) error { return err }

func equal(t *testing.T, got, want any) {
	t.Helper()
	if !reflect.DeepEqual(got, want) {
		t.Fatalf("got %#v, want %#v", got, want)
	}
}

func is(t *testing.T, err, want error, words ...string) {
	t.Helper()
	if !errors.Is(err, want) || !strings.Contains(fmt.Sprint(err), strings.Join(words, "")) {
		t.Fatalf("got %v, want %v %q", err, want, words)
	}
}

func connect(t testing.TB) *quorate.Client {
	if endpoints == "" {
		t.Skip("run tests/system/bindings.py")
	}
	client := must(quorate.Connect(ctx, endpoints, cluster))
	t.Cleanup(func() { client.Close(ctx) })
	return client
}

func brief(t *testing.T) context.Context {
	limited, cancel := context.WithTimeout(ctx, 50*time.Millisecond)
	t.Cleanup(cancel)
	return limited
}

func cancelled() context.Context {
	over, cancel := context.WithCancel(ctx)
	cancel()
	return over
}

func text(value string) quorate.Record { return quorate.Record{Value: []byte(value)} }

func values(client *quorate.Client, log string, options ...quorate.Option) (all []string) {
	consumer := must(client.Consumer(ctx, log, options...))
	defer consumer.Close()
	records := make([]quorate.Record, 1000)
	for {
		count, err := consumer.Read(ctx, records)
		if err == io.EOF {
			return all
		}
		for _, record := range records[:must(count, err)] {
			all = append(all, string(record.Value))
		}
	}
}

// freeze stops all nodes until the test calls the result.
func freeze(t *testing.T) (thaw func()) {
	send := func(number syscall.Signal) {
		for _, pid := range strings.Fields(os.Getenv("QUORATE_TEST_PIDS")) {
			equal(t, syscall.Kill(must(strconv.Atoi(pid)), number), nil)
		}
	}
	thaw = func() { send(syscall.SIGCONT) }
	t.Cleanup(thaw)
	send(syscall.SIGSTOP)
	for deadline := time.Now().Add(time.Minute); nodesRun(); time.Sleep(time.Millisecond) {
		if time.Now().After(deadline) {
			t.Fatal("the nodes do not stop")
		}
	}
	return thaw
}

// nodesRun looks at every thread, because SIGSTOP reaches one first while the others run on.
func nodesRun() bool {
	for _, pid := range strings.Fields(os.Getenv("QUORATE_TEST_PIDS")) {
		for _, path := range must(filepath.Glob("/proc/" + pid + "/task/*/stat")) {
			if stat, err := os.ReadFile(path); err == nil && !strings.Contains(string(stat), ") T ") {
				return true
			}
		}
	}
	return false
}

func TestConditionsAndFences(t *testing.T) {
	client := connect(t)
	old, successor := must(client.Producer(ctx, "fenced")), must(client.Producer(ctx, "fenced"))
	first := must(old.Fence(ctx, 1))
	keyed := quorate.Record{Key: []byte{}, Value: []byte("b"), Headers: []quorate.Header{{"h", nil}}}
	equal(t, must(must(old.SendAt(ctx, 1, first.End, text("a"), keyed)).Wait(ctx)), quorate.Stored{1, first.End})
	var conflict *quorate.Error
	err := second(must(old.SendAt(ctx, 1, first.End+9, text("c"))).Wait(ctx))
	is(t, err, quorate.ErrConflict)
	equal(t, errors.As(err, &conflict) && conflict.End == first.End+2 && !errors.Is(err, quorate.ErrInDoubt), true)
	equal(t, old.Resume(), nil)
	is(t, second(old.SendAt(ctx, 1, 0)), quorate.ErrConfig)
	equal(t, must(successor.Fence(ctx, 1)).Epoch > first.Epoch, true)
	must(must(successor.SendTo(ctx, 1, text("d"))).Wait(ctx))
	equal(t, successor.LiftFence(ctx, 1), nil)
	is(t, second(must(old.SendTo(ctx, 1, text("e"))).Wait(ctx)), quorate.ErrFenced)
	equal(t, values(client, "fenced", quorate.Partitions(1), quorate.From(first.End)), []string{"a", "b", "d"})
}

func TestElections(t *testing.T) {
	one, other := connect(t), connect(t)
	ada := must(one.Election(ctx, "elected", quorate.Set("name", "ada"), quorate.Lease(10*time.Minute)))
	bob := must(other.Election(ctx, "elected"))
	first := must(ada.Campaign(ctx))
	tenure, cancel := ada.WhileElected(ctx)
	defer cancel()
	is(t, second(bob.Campaign(brief(t))), context.DeadlineExceeded)
	equal(t, must(bob.Observe(ctx)), quorate.Holder{"ada", first.Epoch, 10 * time.Minute})
	is(t, second(ada.Campaign(cancelled())), context.Canceled) // the holder keeps its lease
	equal(t, tenure.Err() == nil && ada.Left() > 0 && bob.Left() == 0, true)
	equal(t, ada.Resign(ctx), nil)
	<-tenure.Done()
	equal(t, must(bob.Observe(ctx)), quorate.Holder{}) // bob's campaign has ended with its context
	equal(t, must(bob.Campaign(ctx)).Epoch > first.Epoch, true)
	stale := must(one.Producer(ctx, "elected", quorate.Set("epoch", first.Epoch)))
	is(t, second(must(stale.Send(ctx, text("late"))).Wait(ctx)), quorate.ErrFenced)
	bob.Close()
	is(t, second(bob.Campaign(ctx)), quorate.ErrClosed)
}

func TestAttributesSurvive(t *testing.T) {
	client := connect(t)
	producer := must(client.Producer(ctx, "orders"))
	equal(t, producer.Partitions(), uint32(4))
	withPointer := &struct {
		bytes [3]byte
		other *int
	}{other: new(int)} // cgo must not reject a value that lies beside a pointer
	for _, sent := range []quorate.Record{
		{Value: []byte{}},
		{Value: withPointer.bytes[:], Key: []byte{}},
		{Value: make([]byte, 200000), Key: []byte("k\x00"), Timestamp: time.Unix(1700000000, 1)},
		{Value: []byte("v"), Headers: []quorate.Header{{"a", []byte("1")}, {"a", []byte{}}}},
	} {
		stored := must(must(producer.SendTo(ctx, 3, sent)).Wait(ctx))
		got := must(must(client.Consumer(ctx, "orders", quorate.Partitions(3), quorate.From(stored.Offset))).Next(ctx))
		equal(t, time.Since(got.AppendTime).Abs() < time.Hour, true)
		sent.Partition, sent.Offset, sent.AppendTime = 3, stored.Offset, got.AppendTime
		equal(t, got, sent)
	}
}

func TestTrim(t *testing.T) {
	client := connect(t)
	stored := must(must(must(client.Producer(ctx, "trimmed")).SendTo(ctx, 1, text("a"))).Wait(ctx))
	is(t, client.Trim(ctx, "trimmed", 1, stored.Offset+2), quorate.ErrOutOfRange, "ends before")
	is(t, client.Trim(ctx, "trimmed", 1, stored.Offset+1), nil)
	equal(t, must(client.Offsets(ctx, "trimmed"))[1].Start, stored.Offset+1)
}

func TestStartsAndResume(t *testing.T) {
	client := connect(t)
	producer := must(client.Producer(ctx, "demo"))
	first := must(producer.Append(ctx, text("a")))
	must(producer.Append(ctx, text("b")))
	must(producer.Append(ctx, text("c")))
	equal(t, must(client.Offsets(ctx, "demo"))[0].End, first.Offset+3)
	equal(t, values(client, "demo", quorate.Last(2)), []string{"b", "c"})
	equal(t, len(values(client, "demo", quorate.Since(time.Now().Add(time.Hour)))), 0)
	consumer := must(client.Consumer(ctx, "demo", quorate.From(first.Offset)))
	since := values(client, "demo", quorate.Since(must(consumer.Next(ctx)).AppendTime))
	equal(t, since[len(since)-3:], []string{"a", "b", "c"})
	equal(t, values(client, "demo", quorate.Resume(must(consumer.Positions()))), []string{"b", "c"})
	bookmark := must(consumer.Bookmark())
	equal(t, values(client, "demo", quorate.ResumeAt(bookmark)), []string{"b", "c"})
	is(t, second(client.Consumer(ctx, "orders", quorate.ResumeAt(bookmark))), quorate.ErrUnknownGroup, "belongs to the log with id")
}

func TestGoroutinesShareAClientUnderSignals(t *testing.T) {
	client := connect(t)
	before := must(client.Offsets(ctx, "orders"))
	producer := must(client.Producer(ctx, "orders", quorate.Set("pending_records", 64)))
	var group sync.WaitGroup
	for i := 0; i < 8; i++ {
		group.Add(1)
		go func(key string) {
			defer group.Done()
			for n := 0; n < 200; n++ {
				must(producer.Send(ctx, quorate.Record{Key: []byte(key), Value: []byte(fmt.Sprint(key, " ", n))}))
				if n%20 == 0 {
					for _, task := range must(os.ReadDir("/proc/self/task")) {
						syscall.Tgkill(os.Getpid(), must(strconv.Atoi(task.Name())), syscall.SIGURG)
					}
				}
				// The reason must be this goroutine's own.
				if err := second(client.Consumer(ctx, "orders", quorate.Set(key, 1))); !strings.Contains(err.Error(), key) {
					t.Errorf("%s got %v", key, err)
				}
			}
		}(fmt.Sprint("key", i))
	}
	group.Wait()
	equal(t, client.Close(ctx), nil) // it flushes
	next := map[string]int{}
	all := values(connect(t), "orders", quorate.Resume(before))
	for _, value := range all {
		key, n, _ := strings.Cut(value, " ")
		equal(t, n, strconv.Itoa(next[key]))
		next[key]++
	}
	equal(t, len(all), 8*200)
}

func TestFlushDoesNotWaitForLaterRecords(t *testing.T) {
	producer := must(connect(t).Producer(ctx, "orders", quorate.Set("pending_records", 2000)))
	for i := 0; i < 4; i++ {
		go func() {
			for second(producer.Send(ctx, text("more"))) == nil {
			}
		}()
	}
	limited, cancel := context.WithTimeout(ctx, time.Minute)
	defer cancel()
	for i := 0; i < 3; i++ {
		delivery := must(producer.Send(ctx, text("mine")))
		equal(t, producer.Flush(limited), nil)
		select {
		case <-delivery.Done():
		default:
			t.Fatal("Flush returned before the result")
		}
	}
}

func TestErrorsHaveCodesAndReasons(t *testing.T) {
	client := connect(t)
	producer := must(client.Producer(ctx, "demo"))
	is(t, second(quorate.Connect(ctx, endpoints, cluster, quorate.Set("colour", "red"))), quorate.ErrConfig, "colour")
	is(t, second(quorate.Connect(ctx, endpoints, cluster, quorate.Timeout(0))), quorate.ErrConfig)
	is(t, second(client.Producer(ctx, "missing")), quorate.ErrNotFound, "missing")
	is(t, second(client.Consumer(ctx, "missing")), quorate.ErrNotFound, "missing")
	is(t, second(client.Consumer(ctx, "demo\x00")), quorate.ErrConfig, "NUL")
	is(t, second(client.Consumer(ctx, "demo", quorate.Partitions())), quorate.ErrConfig)
	is(t, second(producer.SendTo(ctx, 1, text(""))), quorate.ErrNotFound)
	is(t, second(producer.Send(ctx, quorate.Record{Value: make([]byte, 2<<20)})), quorate.ErrTooLarge)
	is(t, second(producer.Send(ctx, quorate.Record{Timestamp: time.Unix(-1, 0)})), quorate.ErrConfig)
	equal(t, producer.Close(ctx), nil)
}

func TestContextsEndWaitsAndLoseNothing(t *testing.T) {
	client := connect(t)
	consumer := must(client.Consumer(ctx, "demo", quorate.FromEnd(), quorate.Follow()))
	is(t, second(consumer.Next(brief(t))), context.DeadlineExceeded)
	producer := must(client.Producer(ctx, "demo"))
	thaw := freeze(t)
	is(t, second(quorate.Connect(brief(t), endpoints, cluster)), context.DeadlineExceeded)
	delivery := must(producer.Send(ctx, text("late")))
	is(t, second(delivery.Wait(brief(t))), quorate.ErrInDoubt)
	is(t, producer.Flush(brief(t)), context.DeadlineExceeded)
	thaw()
	equal(t, must(consumer.Next(ctx)).Offset, must(delivery.Wait(ctx)).Offset)
}

func TestANilContextLeavesTheClientUsable(t *testing.T) {
	producer := must(connect(t).Producer(ctx, "demo"))
	var none context.Context
	func() {
		defer func() { equal(t, recover() != nil, true) }()
		producer.Send(none, text("never"))
	}()
	must(producer.Append(ctx, text("afterwards")))
}

func TestContextsThatEndAsRecordsArriveLoseNone(t *testing.T) {
	client := connect(t)
	producer := must(client.Producer(ctx, "demo"))
	for _, options := range [][]quorate.Option{nil, {quorate.Group("go-hasty")}} {
		consumer := must(client.Consumer(ctx, "demo", append(options, quorate.FromEnd(), quorate.Follow())...))
		for n, limit := 0, time.Duration(0); n < 200; n, limit = n+1, 0 {
			must(producer.Send(ctx, text(strconv.Itoa(n))))
			record, err := consumer.Next(cancelled())
			for ; err != nil; limit += limit/4 + 10*time.Microsecond {
				equal(t, errors.Is(err, context.Canceled) || errors.Is(err, context.DeadlineExceeded), limit < time.Minute)
				hasty, cancel := context.WithTimeout(ctx, limit)
				record, err = consumer.Next(hasty)
				cancel()
			}
			equal(t, string(record.Value), strconv.Itoa(n))
		}
		consumer.Close()
	}
}

func TestCloseReportsAbandonedRecords(t *testing.T) {
	client := connect(t)
	producer := must(client.Producer(ctx, "demo"))
	thaw := freeze(t)
	delivery := must(producer.Send(ctx, text("abandoned")))
	is(t, client.Close(brief(t)), context.DeadlineExceeded, "before 1 records")
	thaw()
	is(t, second(delivery.Wait(ctx)), quorate.ErrInDoubt)
	is(t, producer.Close(ctx), quorate.ErrInDoubt)
}

func TestAFailedPartitionResumes(t *testing.T) {
	connect(t)
	var producer *quorate.Producer
	for deadline := time.Now().Add(time.Minute); producer == nil; { // a busy machine may miss the timeout
		equal(t, time.Now().Before(deadline), true)
		if client, err := quorate.Connect(ctx, endpoints, cluster, quorate.Timeout(400*time.Millisecond)); err == nil {
			defer client.Close(ctx)
			producer, _ = client.Producer(ctx, "demo")
		}
	}
	thaw := freeze(t)
	is(t, second(producer.Append(ctx, text("lost"))), quorate.ErrTimedOut, "demo")
	thaw()
	is(t, second(producer.Send(ctx, text("refused"))), quorate.ErrTimedOut)
	is(t, producer.Flush(ctx), quorate.ErrTimedOut)
	equal(t, producer.Resume(), nil)
	equal(t, producer.Close(ctx), nil)
}

func TestCloseEndsWaitsAndLaterCalls(t *testing.T) {
	connect(t)
	descriptors := len(must(os.ReadDir("/proc/self/fd")))
	client := connect(t)
	producer := must(client.Producer(ctx, "demo"))
	ended := make(chan error)
	var consumer *quorate.Consumer
	for _, close := range []func(){func() { consumer.Close() }, func() { client.Close(ctx) }} {
		consumer = must(client.Consumer(ctx, "demo", quorate.FromEnd(), quorate.Follow()))
		go func() { ended <- second(consumer.Next(ctx)) }()
		runtime.Gosched()
		close()
		is(t, <-ended, quorate.ErrClosed)
		close()
	}
	consumer.Close()
	is(t, second(consumer.Positions()), quorate.ErrClosed)
	is(t, second(producer.Send(ctx, text(""))), quorate.ErrClosed)
	is(t, second(client.Producer(ctx, "demo")), quorate.ErrClosed)
	equal(t, len(must(os.ReadDir("/proc/self/fd"))) <= descriptors, true)
}

func TestMemberCommitsOnlyProcessedRecords(t *testing.T) {
	client := connect(t)
	// A member that fails to leave blocks the next one.
	group := []quorate.Option{quorate.Group("go-auto"), quorate.FromEnd(), quorate.Lease(10 * time.Minute)}
	take := func(client *quorate.Client, want string, options ...quorate.Option) (*quorate.Consumer, []quorate.Record) {
		member := must(client.Consumer(ctx, "demo", append(options, group...)...))
		var records []quorate.Record
		for i, letter := range want {
			records = append(records, must(member.Next(ctx)))
			equal(t, string(records[i].Value), string(letter))
		}
		return member, records
	}
	equal(t, len(values(client, "demo", group...)), 0)
	producer := must(client.Producer(ctx, "demo"))
	for _, letter := range "abcdefgh" {
		must(producer.Append(ctx, text(string(letter))))
	}
	member, _ := take(client, "ab", quorate.Follow())
	member.Close()
	member, _ = take(client, "b")
	equal(t, member.Commit(ctx), nil)
	equal(t, member.Leave(ctx), nil)
	other := connect(t)
	member, _ = take(other, "cd")
	is(t, second(member.Next(cancelled())), context.Canceled)
	equal(t, other.Close(ctx), nil)
	member, records := take(client, "efgh", quorate.ExplicitCommits())
	equal(t, member.Mark(records[1]), nil)
	member.Close()
	equal(t, values(client, "demo", group...), []string{"g", "h"})
	is(t, second(client.Consumer(ctx, "demo", quorate.Group(""))), quorate.ErrConfig)
	is(t, second(client.Consumer(ctx, "demo", quorate.Group("g"), quorate.Last(1))), quorate.ErrConfig)
}

func TestALoopOverRecordsLosesNone(t *testing.T) {
	client := connect(t)
	group := []quorate.Option{quorate.Group("go-loop"), quorate.FromEnd()}
	equal(t, len(values(client, "demo", group...)), 0)
	producer := must(client.Producer(ctx, "demo"))
	for _, letter := range "abcd" {
		must(producer.Append(ctx, text(string(letter))))
	}
	loop := func(consumer *quorate.Consumer, last string) (seen string) {
		for record, err := range consumer.Records(ctx) {
			if seen += string(must(record, err).Value); string(record.Value) == last {
				break
			}
		}
		return seen
	}
	consumer := must(client.Consumer(ctx, "demo", quorate.Last(4)))
	var failures []error
	for _, err := range consumer.Records(cancelled()) {
		failures = append(failures, err)
	}
	equal(t, failures, []error{context.Canceled})
	equal(t, []string{loop(consumer, "b"), loop(consumer, "")}, []string{"ab", "cd"})
	member := must(client.Consumer(ctx, "demo", group...))
	equal(t, loop(member, "b"), "ab")
	member.Close()
	equal(t, values(client, "demo", group...), []string{"b", "c", "d"})
}

func TestMembersHandAPartitionOver(t *testing.T) {
	client := connect(t)
	var members []*quorate.Consumer
	var notices []quorate.Notice
	got := map[uint32]quorate.Record{}
	join := func(wantedNotices int, start string) {
		members = append(members, must(client.Consumer(ctx, "jobs", quorate.Group("go-share"), quorate.Set("from", start), quorate.Follow(),
			quorate.ExplicitCommits(), quorate.OnNotice(func(notice quorate.Notice) {
				notices = append(notices, notice)
				if notice.Kind == quorate.Revoked {
					equal(t, members[0].Mark(got[notice.Partition]), nil)
				}
			}))))
		for turn := 0; len(notices) < wantedNotices && turn < 1000; turn++ {
			is(t, second(members[turn%len(members)].Next(brief(t))), context.DeadlineExceeded)
		}
	}
	join(2, "end")
	producer := must(client.Producer(ctx, "jobs"))
	for partition := uint32(0); partition < 2; partition++ {
		must(producer.SendTo(ctx, partition, text("old")))
		got[partition] = must(members[0].Next(ctx))
	}
	join(4, "start")
	moved := notices[2].Partition
	equal(t, notices[2].Kind, quorate.Revoked)
	equal(t, notices[3:], []quorate.Notice{{Kind: quorate.Gained, Partition: moved, Offset: got[moved].Offset + 1}})
	equal(t, len(must(members[0].Positions())), 1)
	is(t, members[0].Mark(got[moved]), quorate.ErrFenced)
	must(producer.SendTo(ctx, moved, text("new")))
	equal(t, string(must(members[1].Next(ctx)).Value), "new")
}

func ends(client *quorate.Client, log string) []quorate.Position {
	return must(client.Offsets(ctx, log))
}

func TestATransactionCommitsOrAbortsAsAWhole(t *testing.T) {
	client := connect(t)
	left, right := ends(client, "left"), ends(client, "right")
	transactor := must(client.Transactor(ctx))
	aborted := must(transactor.Begin(ctx))
	equal(t, aborted.Send(ctx, "right", text("aborted")), nil)
	equal(t, aborted.Flush(ctx), nil)
	is(t, second(transactor.Begin(ctx)), quorate.ErrConfig)
	id := must(aborted.ID(ctx))
	equal(t, must(client.State(ctx, id)), quorate.Open)
	undecided := must(client.Undecided(ctx))
	part := undecided[len(undecided)-1]
	equal(t, part, quorate.Undecided{id, "", "right", 0, quorate.Open, right[0].End, right[0].End + 1, part.Age})
	equal(t, must(client.Force(ctx, part, false)), quorate.Aborted)
	is(t, second(aborted.Commit(ctx)), quorate.ErrAborted)

	tx := must(transactor.Begin(ctx))
	aborted.Abort()
	is(t, aborted.Send(ctx, "right", text("late")), quorate.ErrConfig, "has ended")
	tx.SendTo(ctx, "left", 1, quorate.Record{Value: []byte("a"), Key: []byte("k"), Headers: []quorate.Header{{"h", nil}}})
	tx.Send(ctx, "right", text("b"))
	tx.Send(ctx, "right", text("c"))
	equal(t, must(tx.Commit(ctx)), []quorate.Part{{"left", 1, left[1].End, 1}, {"right", 0, right[0].End + 1, 2}})
	equal(t, must(client.Outcome(ctx, must(tx.ID(ctx)))), quorate.Committed)
	transactor.Close(ctx)
	is(t, second(transactor.Begin(ctx)), quorate.ErrClosed)
	equal(t, values(client, "left", quorate.Resume(left)), []string{"a"})
	equal(t, values(client, "right", quorate.Resume(right)), []string{"b", "c"})
	equal(t, values(client, "right", quorate.Resume(right), quorate.Uncommitted()), []string{"aborted", "b", "c"})
}

func TestCommitReturnsTheFirstFailure(t *testing.T) {
	client := connect(t)
	before := ends(client, "right")
	transactor := must(client.Transactor(ctx, quorate.Name("go", "right")))
	producer := must(client.Producer(ctx, "left"))
	epoch := must(producer.Fence(ctx, 0)).Epoch
	equal(t, producer.LiftFence(ctx, 0), nil)
	for _, refused := range []struct {
		want error
		step func(*quorate.Transaction)
	}{
		{quorate.ErrConflict, func(tx *quorate.Transaction) { tx.Expect(ctx, "left", 1, 1e9) }},
		{quorate.ErrFenced, func(tx *quorate.Transaction) { tx.HoldFence(ctx, "left", 0, epoch) }},
		{quorate.ErrNotFound, func(tx *quorate.Transaction) { tx.Send(ctx, "missing", text("")) }},
		{quorate.ErrConfig, func(tx *quorate.Transaction) { tx.Send(ctx, "left", quorate.Record{Timestamp: time.Unix(-1, 0)}) }},
		{quorate.ErrConfig, func(tx *quorate.Transaction) { tx.Consume(must(client.Consumer(ctx, "demo"))) }},
		{context.Canceled, func(tx *quorate.Transaction) { tx.Send(cancelled(), "left", text("")) }},
		{quorate.ErrFenced, func(*quorate.Transaction) { must(must(client.Transactor(ctx, quorate.Name("go", "right"))).Begin(ctx)) }},
		{quorate.ErrClosed, func(*quorate.Transaction) { transactor.Close(ctx) }},
	} {
		tx := must(transactor.Begin(ctx))
		refused.step(tx)
		tx.Send(ctx, "right", text("refused"))
		err := second(tx.Commit(ctx))
		is(t, err, refused.want)
		equal(t, errors.Is(err, quorate.ErrInDoubt), false)
	}
	equal(t, len(values(client, "right", quorate.Resume(before))), 0)
	is(t, second(client.Outcome(ctx, "nonsense")), quorate.ErrConfig, "not the id")
}

func TestATransactionCommitsTheOffsetsOfAGroup(t *testing.T) {
	client := connect(t)
	group := []quorate.Option{quorate.Group("go-pipeline"), quorate.FromEnd(), quorate.ExplicitCommits()}
	equal(t, len(values(client, "demo", group...)), 0)
	must(must(client.Producer(ctx, "demo")).Append(ctx, text("input")))
	member, transactor := must(client.Consumer(ctx, "demo", group...)), must(client.Transactor(ctx))
	for _, commits := range []bool{false, true} {
		equal(t, string(must(member.Next(ctx)).Value), "input")
		tx := must(transactor.Begin(ctx))
		equal(t, tx.Consume(member), nil)
		if commits {
			must(tx.Commit(ctx))
		}
		tx.Abort()
	}
	member.Close()
	equal(t, len(values(client, "demo", group...)), 0)
}

func TestAnUnfinishedCommitIsInDoubt(t *testing.T) {
	client := connect(t)
	before, transactor := ends(client, "right"), must(client.Transactor(ctx))
	tx := must(transactor.Begin(ctx))
	tx.Send(ctx, "right", text("doubtful"))
	equal(t, tx.Flush(ctx), nil)
	thaw := freeze(t)
	var doubt *quorate.Error
	err := second(tx.Commit(brief(t)))
	is(t, err, context.DeadlineExceeded)
	equal(t, errors.Is(err, quorate.ErrInDoubt) && errors.As(err, &doubt), true)
	is(t, second(client.Outcome(brief(t), doubt.ID)), context.DeadlineExceeded)
	thaw()
	tx = must(transactor.Begin(ctx))
	tx.Send(ctx, "right", text("later"))
	must(tx.Commit(ctx))
	want := map[quorate.State][]string{quorate.Committed: {"doubtful", "later"}, quorate.Aborted: {"later"}}[must(client.Outcome(ctx, doubt.ID))]
	equal(t, client.Close(ctx), nil)
	equal(t, values(connect(t), "right", quorate.Resume(before)), want)
}

// The other half is in tests/system/bindings.py, which adds two partitions after the first count.
func TestGrowth(t *testing.T) {
	if os.Getenv("QUORATE_TEST_GROWTH") == "" {
		t.Skip("run tests/system/bindings.py")
	}
	producer := must(connect(t).Producer(ctx, "growing"))
	fmt.Println(producer.Partitions())
	for turn := 0; producer.Partitions() == 1 && turn < 3000; turn++ {
		time.Sleep(10 * time.Millisecond)
	}
	equal(t, producer.Close(ctx), nil)
	equal(t, producer.Partitions(), uint32(3))
}

// The other half is in tests/system/bindings.py: copy each record, and add how it looked in Go.
func TestEcho(t *testing.T) {
	if os.Getenv("QUORATE_TEST_ECHO") == "" {
		t.Skip("tests/system/bindings.py runs this alone")
	}
	client := connect(t)
	consumer := must(client.Consumer(ctx, "there", quorate.Follow()))
	producer := must(client.Producer(ctx, "back"))
	for record := text(""); string(record.Value) != "end"; {
		record = must(consumer.Next(ctx))
		seen := fmt.Sprintf("%s %s %s %d", record.Key, record.Value, record.Headers, record.Timestamp.UnixMicro())
		record.Headers = append(record.Headers, quorate.Header{Name: "seen", Value: []byte(seen)})
		must(producer.Send(ctx, record))
	}
	equal(t, producer.Close(ctx), nil)
}
