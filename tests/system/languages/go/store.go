package main

import (
	"bufio"
	"fmt"
	"io"
	"strconv"
	"strings"
	"time"

	"quorate.invalid/quorate.git/dataplane/client/go"
)

// store is the state machine that ../README.md describes.
type store struct {
	name   string
	values map[string]string
}

func (s *store) Apply(step *quorate.Step, command []byte) []byte {
	words := strings.Split(string(command), " ")
	verb, key := words[0], words[1]
	switch earlier := s.values[key]; verb {
	case "put":
		s.values[key] = words[2]
		return []byte(earlier)
	case "get":
		return []byte(earlier)
	case "add":
		sum, _ := strconv.Atoi(earlier) // a missing key counts as 0
		s.values[key] = strconv.Itoa(sum + must(strconv.Atoi(words[2])))
		return []byte(s.values[key])
	case "stamp":
		s.values[key] = fmt.Sprintf("%d:%d", step.Offset, step.Time.UnixNano())
		return []byte(s.values[key])
	case "emit":
		check(step.Emit(key, quorate.Record{Value: []byte(words[2])}))
	case "timer":
		check(step.SetTimer(step.Time.Add(time.Duration(number(key)) * time.Millisecond)))
	case "differ":
		if key == s.name {
			s.values["differs"] = "yes"
		}
	case "fail":
		if key == s.name {
			panic("the command says fail")
		}
	}
	return nil
}

func (s *store) OnTimer(step *quorate.Step) { s.Apply(step, []byte("add timers 1")) }
func (s *store) Digest() (uint64, bool)     { return uint64(len(s.values)), true }

func (s *store) Save(snapshot io.Writer) error {
	for key, value := range s.values {
		if _, err := fmt.Fprintln(snapshot, key, value); err != nil {
			return err
		}
	}
	return nil
}

func (s *store) Load(snapshot io.Reader) error {
	s.values = map[string]string{}
	lines := bufio.NewScanner(snapshot)
	for lines.Buffer(nil, 1<<30); lines.Scan(); {
		key, value, _ := strings.Cut(lines.Text(), " ")
		s.values[key] = value
	}
	return lines.Err()
}
