module load

go 1.27.0

require quorate.invalid/quorate.git/dataplane/client/go v0.0.0

replace quorate.invalid/quorate.git/dataplane/client/go => ../../../../dataplane/client/go
