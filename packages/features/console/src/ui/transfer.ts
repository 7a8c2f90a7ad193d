/** Copies data to the clipboard or downloads it as a file. */

import { toast, toastError } from "./toast.tsx";

/** @param what - names the text in the confirmation, such as "key". */
export function copyText(text: string, what: string): void {
  const copied = () => toast(`Copied the ${what}`);
  if (isSecureContext) {
    navigator.clipboard.writeText(text).then(copied, toastError);
    return;
  }
  // The Clipboard API is not available over plain HTTP, except on localhost.
  const onCopy = (event: ClipboardEvent) => {
    event.clipboardData!.setData("text/plain", text);
    event.preventDefault();
  };
  document.addEventListener("copy", onCopy);
  if (document.execCommand("copy")) copied();
  else toastError(new Error("The browser denied access to the clipboard"));
  document.removeEventListener("copy", onCopy);
}

export function download(fileName: string, parts: BlobPart[]): void {
  const link = document.createElement("a");
  link.href = URL.createObjectURL(new Blob(parts, { type: "application/octet-stream" }));
  link.download = fileName;
  link.click();
  // Delay the revocation, because the browser reads the blob after this function has returned.
  setTimeout(() => URL.revokeObjectURL(link.href), 60_000);
}
