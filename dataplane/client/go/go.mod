module quorate.invalid/quorate.git/dataplane/client/go

go 1.27.0
