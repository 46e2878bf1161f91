module gostores

go 1.27.0

require (
	github.com/pavlo-v-chernykh/keystore-go/v4 v4.6.1
	github.com/youmark/pkcs8 v0.0.0-20240726163527-a2c0da244d78
	software.sslmate.com/src/go-pkcs12 v0.8.0
)

require golang.org/x/crypto v0.62.0 // indirect
