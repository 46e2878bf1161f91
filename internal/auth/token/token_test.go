package token

import "testing"

// The password must match Java's HmacSHA512. To reproduce the expected value, use `openssl dgst
// -sha512 -hmac` and encode the result in base64.
func TestPasswordIsHMACSHA512OfTheID(t *testing.T) {
	const want = "FL1vSEX7VEqrydUg4RDY3QX30fR6PfXOUDjvpbBvVXnrLgkDC+WHZv3oA4upXjzIQYbuRZGL7wt08931nOp8dw=="
	if got := Password("the secret of all tokens", "lE46rfFaTC2yvCVHfafFOQ"); got != want {
		t.Errorf("%s, want %s", got, want)
	}
}
