module gostores

go 1.26.0

require (
	github.com/pavlo-v-chernykh/keystore-go/v4 v4.6.0
	github.com/youmark/pkcs8 v0.0.0-20240726163527-a2c0da244d78
	golang.org/x/crypto v0.62.0 // indirect
	software.sslmate.com/src/go-pkcs12 v0.8.0
)
