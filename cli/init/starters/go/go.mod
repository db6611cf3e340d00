module mail

go 1.26.0

require @GO_MODULE@ v@VERSION@
