@echo off
rem Runs gregor. An archive has it in bin\gregor.exe. In a clone Go builds build\gregor.exe, and does nothing if that is up to date.
setlocal DisableDelayedExpansion
for %%d in ("%~dp0..\..") do set "root=%%~fd"
set "program=%root%\bin\gregor.exe"
if exist "%program%" goto run

set "program=%root%\build\gregor.exe"
call go version <nul >nul 2>&1
if not errorlevel 1 goto build
if exist "%program%" goto run
>&2 echo gregor: Go is needed to build gregor, and there is no 'go' in PATH. Install it from https://go.dev/dl and try again.
exit /b 127

:build
if not exist "%program%" >&2 echo gregor: building "%program%"; the first build takes two or three minutes on two cores
set CGO_ENABLED=0
rem These are the flags of cmd/gregor/build.sh, except that Go records the commit itself.
call go -C "%root%" build -trimpath "-gcflags=all=-dwarf=false" "-ldflags=-s -w" -o build\gregor.exe ./cmd/gregor <nul
if not errorlevel 1 goto run
>&2 echo gregor: the build failed, see above. It needs the Go version in go.mod and, the first time, network access.
exit /b 1

:run
"%program%" %*
exit /b %errorlevel%
