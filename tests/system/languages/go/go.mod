module driver

go 1.19

require quorate.invalid/quorate.git/dataplane/client/go v0.0.0

replace quorate.invalid/quorate.git/dataplane/client/go => ../../../../dataplane/client/go
