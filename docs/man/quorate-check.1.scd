quorate-check(1)

# NAME

quorate-check - decides whether recorded histories of a register or of a log are linearizable

# SYNOPSIS

*quorate-check* [_OPTION_...] [_FILE_...]

# DESCRIPTION

A history records the requests that clients sent to an object, and the answers. It is linearizable if each operation can be placed at one
instant between its call and its answer, so that a single object would give the same answers in that order.

*quorate-check* reads histories as JSON lines, from files or from standard input, and prints one line for each linearizable history.
For any other history it prints the key, the reason, and the smallest set of operations it found that cannot be ordered, with their line numbers.

```
{"process":1, "type":"invoke", "f":"append", "value":"a", "time":5}
{"process":1, "type":"ok", "f":"append", "value":{"offset":0}, "time":9}
```

_type_ is _invoke_, _ok_, _fail_ (the operation did not happen) or _info_ (the outcome is unknown). _f_ is _append_ or _read_ for a log, and _read_,
_write_ or _cas_ for a register. Operations with different values of _key_ act on different objects. *--help* lists the values of calls and
answers; _/usr/share/doc/quorate/formats/history.md_ describes all their forms.

# OPTIONS

*-m*, *--model*=*register*|*log*
	The kind of object. By default, a history with appends is a log.

*--initial*=_JSON_
	The initial value of a register. Default _null_.

*--first-offset*=_N_
	Offset of a log's first record. Default 0.

*--budget*=_STATES_
	How many states a search may visit for each key. Default 10,000,000.

*-o*, *--output*=*text*|*json*
	The output format. JSON is one object per file, on one line: _file_, _verdict_ (_linearizable_, _not linearizable_, _undecided_,
	_malformed_), _model_, _operations_, _keys_, _processes_, _states_ and _seconds_. A history that is not linearizable also has _key_,
	_problem_, _window_ (the operations that cannot be ordered) and _unplaceable_ (the operation that caused this). A malformed
	history has _line_ and _problem_.

*-?*, *--help*
	Print a summary of the options, and the forms of values.

*-V*, *--version*
	Print the version.

# EXIT CODES

[[ 0
:< all histories are linearizable
|  1
:< one is not
|  2
:< one is malformed or cannot be read, or the usage is wrong
|  3
:< one is undecided within the budget, and the others are linearizable

# EXAMPLES

```
quorate-check history.jsonl
quorate-check --model register --initial 0 runs/*.jsonl
quorate-check -o json <history.jsonl | jq .window
```

# SEE ALSO

*quorate-record*(1), *quorate*(1)
