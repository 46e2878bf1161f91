package vfs

const RewriteBytes = rewriteBytes

// WithHook wraps an open file as if a Fault with this hook had opened it.
func WithHook(f File, hook func(Op, string) error) File {
	return &faultFile{File: f, f: &Fault{Hook: hook}}
}
