// The load of `scripts/bench peers` for a server; built together with the file of one peer.
//
// Usage: PROGRAM [FLAG...] BATCHES RECORDS BYTES SECONDS ADDRESS...
//
// Each of BATCHES lanes sends RECORDS records, waits for their acknowledgement, and sends the next
// ones. Then all records are read back. If they are right, it prints a line for each batch: when it
// was sent, when it was acknowledged and, with -follow, when the consumer had it. Times are in ns
// since the load began.
package main

import (
	"bufio"
	"bytes"
	"encoding/binary"
	"flag"
	"fmt"
	"log"
	"math/rand"
	"os"
	"runtime/debug"
	"strconv"
	"sync"
	"time"
)

// A record is its lane, its number in the lane, and bytes that do not compress.
const headBytes = 16

var (
	rate   = flag.Float64("rate", 0, "open loop: the lanes take turns to send so many records a second")
	follow = flag.Bool("follow", false, "run a consumer during the load")
)

// The times of one batch, since the load began.
type batch struct{ sent, acked time.Duration }

func must[T any](value T, err error) T {
	if err != nil {
		log.Fatal(err)
	}
	return value
}

func stamp(record []byte, lane, number int) {
	binary.BigEndian.PutUint64(record, uint64(lane))
	binary.BigEndian.PutUint64(record[8:], uint64(number))
}

func laneOf(record []byte) int {
	return int(binary.BigEndian.Uint64(record))
}

func verify(store *store, pattern []byte, acked []int) {
	found := make([]int, len(acked))
	store.read(func(record []byte) {
		lane := laneOf(record)
		stamp(pattern, lane, found[lane])
		if !bytes.Equal(record, pattern) {
			log.Fatalf("record %d of lane %d is missing, changed or twice", found[lane], lane)
		}
		found[lane]++
	})
	for lane := range acked {
		if found[lane] != acked[lane] {
			log.Fatalf("lane %d: %d records acknowledged, %d there", lane, acked[lane], found[lane])
		}
	}
}

type load struct {
	store        *store
	lanes, count int
	pattern      []byte
	began        time.Time
	length       time.Duration
}

// Extends records to count of them, and numbers them from first.
func (l *load) fill(records [][]byte, lane, first, count int) [][]byte {
	for len(records) < count {
		records = append(records, append([]byte{}, l.pattern...))
	}
	for i, record := range records[:count] {
		stamp(record, lane, first+i)
	}
	return records
}

func (l *load) closedLoop(lane int) (times []batch) {
	var records [][]byte
	for time.Since(l.began) < l.length {
		records = l.fill(records, lane, len(times)*l.count, l.count)
		sent := time.Since(l.began)
		l.store.append(lane, records)
		times = append(times, batch{sent, time.Since(l.began)})
	}
	return times
}

// Every record counts as a batch. Records that fall due while the lane waits for an acknowledgement
// leave together afterwards, and their latency counts from when each was due. The latency of other
// records counts from the end of the lane's sleep, so that a late timer is not charged to the peer.
func (l *load) openLoop(lane int) (times []batch) {
	var records [][]byte
	due := func() time.Duration {
		return time.Duration(float64(len(times)*l.lanes+lane) / *rate * float64(time.Second))
	}
	for due() < l.length {
		first := len(times)
		if early := due() - time.Since(l.began); early > 0 {
			time.Sleep(early)
			times = append(times, batch{sent: time.Since(l.began)})
		}
		for due() < l.length && due() <= time.Since(l.began) {
			times = append(times, batch{sent: due()})
		}
		records = l.fill(records, lane, first, len(times)-first)
		l.store.append(lane, records[:len(times)-first])
		for i, acked := first, time.Since(l.began); i < len(times); i++ {
			times[i].acked = acked
		}
	}
	return times
}

func (l *load) run() [][]batch {
	loop := l.closedLoop
	if *rate > 0 {
		loop = l.openLoop
	}
	times := make([][]batch, l.lanes)
	l.began = time.Now()
	inParallel(l.lanes, func(lane int) { times[lane] = loop(lane) })
	return times
}

func inParallel(count int, each func(int)) {
	var running sync.WaitGroup
	running.Add(count)
	for i := 0; i < count; i++ {
		go func(i int) {
			defer running.Done()
			each(i)
		}(i)
	}
	running.Wait()
}

func main() {
	log.SetFlags(0)
	debug.SetGCPercent(800) // the servers need the CPUs
	flag.Parse()
	l := &load{lanes: must(strconv.Atoi(flag.Arg(0))), count: must(strconv.Atoi(flag.Arg(1))),
		pattern: make([]byte, must(strconv.Atoi(flag.Arg(2)))), length: must(time.ParseDuration(flag.Arg(3) + "s"))}
	rand.Read(l.pattern)
	l.store = open(flag.Args()[4:], l.lanes)

	delivered := make([][]time.Time, l.lanes) // of each record; complete once the store has been read
	if *follow {
		any(l.store).(interface{ follow(func([]byte)) }).follow(func(record []byte) {
			delivered[laneOf(record)] = append(delivered[laneOf(record)], time.Now())
		})
	}
	times := l.run()
	acked := make([]int, l.lanes)
	for lane := range acked {
		acked[lane] = len(times[lane]) * l.count
	}
	verify(l.store, l.pattern, acked)

	out := bufio.NewWriter(os.Stdout)
	for lane, batches := range times {
		if *follow && len(delivered[lane]) != acked[lane] {
			log.Fatalf("lane %d: %d records acknowledged, %d consumed", lane, acked[lane], len(delivered[lane]))
		}
		for i, batch := range batches {
			fmt.Fprintf(out, "%d %d", batch.sent, batch.acked)
			if *follow {
				fmt.Fprintf(out, " %d", delivered[lane][(i+1)*l.count-1].Sub(l.began))
			}
			fmt.Fprintln(out)
		}
	}
	must(0, out.Flush())
}
