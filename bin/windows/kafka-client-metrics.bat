@"%~dp0gregor.bat" client-metrics %*
