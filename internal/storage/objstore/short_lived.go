package objstore

import "context"

type shortLivedKey struct{}

// ShortLived returns a context for writing objects that may soon be replaced or deleted. They get
// the bucket's default storage class, because cheaper classes charge for 30 days or more.
func ShortLived(ctx context.Context) context.Context {
	return context.WithValue(ctx, shortLivedKey{}, true)
}

// IsShortLived reports whether a context comes from [ShortLived].
func IsShortLived(ctx context.Context) bool { return ctx.Value(shortLivedKey{}) != nil }
