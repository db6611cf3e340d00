package holdfast

// Programs for 0.2.0 may list the fields of these structs without names, so they must not grow.
var (
	_ = Hooks{nil, nil}
	_ = WaitError{0, nil, nil}
)
