@"%~dp0gregor.bat" broker-api-versions %*
