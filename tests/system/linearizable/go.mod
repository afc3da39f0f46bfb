module linearizable

go 1.27.0

require (
	github.com/anishathalye/porcupine v1.3.1
	quorate.invalid/quorate.git/dataplane/client/go v0.0.0
)

replace quorate.invalid/quorate.git/dataplane/client/go => ../../../dataplane/client/go
